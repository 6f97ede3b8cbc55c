"""Tests that a proxy accepts the shipped template's file whatever is registered, and that `--check` keeps a good file.

Usage: odd.py nginx|caddy|haproxy TIDINGS TEMPLATES WORK
"""

import shlex
import subprocess

from stage import API, FIRST, OUT, SERVER, TEMPLATES, TIDINGS, WORK, agent, ask, check, stage, text, until

NGINX_CHECK = (
    f'echo "pid {WORK}/check.pid; events {{}} http {{ access_log off; include $0; }}" >{WORK}/check.conf'
    f" && nginx -t -e stderr -c {WORK}/check.conf"
)
HAPROXY_HEAD = "defaults\n mode http\n timeout connect 1s\n timeout client 1s\n timeout server 1s\n"
FRONTEND = "frontend site\n bind 127.0.0.1:1\n use_backend web\n"
# The template, and the command that tests its file.
PROXIES = {
    "nginx": ("nginx.conf.j2", ["sh", "-c", NGINX_CHECK, "{}"]),
    "haproxy": ("haproxy.cfg.j2", ["haproxy", "-c", "-f", f"{WORK}/head.cfg", "-f", "{}"]),
    "caddy": ("Caddyfile.j2", ["env", f"HOME={WORK}", "caddy", "validate", "--adapter", "caddyfile", "--config", "{}"]),
}
NAMES = ["Web", "WEB", "user-api", "a b", "a_b", "api.v1", "8080", "-", "unix", "x" * 128, "ü" * 64, "a;}{#\"'\\$x"]
HOSTS = ["127.0.0.256", "nowhere.invalid", "localhost", "unix", "::1", "1", "a..b", ".", ".a", "_", "x" * 253]
HOSTS += ["x.invalid.", "0.0.0.0", "::ffff:127.0.0.1"]


def register(service: str, name: str, host: str = "127.0.0.1", port: int = 80, weight: int = 1) -> None:
    offer = {"service": service, "id": name, "address": {"host": host, "port": port}, "weight": weight}
    ask("POST", FIRST, "/v2/registrations", offer)


def make(template: str) -> subprocess.CompletedProcess[str]:
    test = f"{OUT}:{shlex.join(PROXIES[SERVER][1])}"
    words = (TIDINGS, "template", f"{template}:{OUT}", "--once", "--check", test, *API)
    return subprocess.run(words, capture_output=True, text=True, timeout=60, check=False)


def main() -> None:
    with open(f"{WORK}/head.cfg", "w") as file:
        file.write(HAPROXY_HEAD + FRONTEND)
    agent(0)
    agent(1, "--join", f"127.0.0.1:{FIRST + 10}", "--service", "name=web,id=w0,addr=127.0.0.1:81")
    until(lambda: ask("GET", FIRST, "/v2/view")["instances"], "the instance of the other member is known")
    for number, name in enumerate(NAMES):
        register(name, f"s{number}")
        register("web", name)
    for number, host in enumerate(HOSTS):
        register("web", f"h{number}", host=host)
    for weight in (0, 257, 65535):
        register("web", f"w{weight}", weight=weight)
    register("web", "<" * 263, port=0)
    register("web", "y" * 263)
    for service in ("cron", "web"):
        ask("PUT", FIRST, "/v1/agent/service/register", {"Name": service, "ID": f"{service}-job"})

    made = make(f"{TEMPLATES}/{PROXIES[SERVER][0]}")
    check(made.returncode == 0, f"{SERVER} accepts the file with odd names, hosts, ports and weights {made.stderr}")
    good = text(OUT)
    check('# Left out: "web-job" has no port' in good, "the file says what is left out")

    with open(f"{WORK}/wrong.j2", "w") as file:
        file.write("{% for i in instances('cron') %}\nupstream cron {\nserver {{ i.address }};\n}\n{% endfor %}\n")
    made = make(f"{WORK}/wrong.j2")
    check(made.returncode == 1 and "fails its check" in made.stderr, f"{SERVER} refuses a wrong file")
    check(text(OUT) == good, "and the good file stays")


with stage():
    main()
