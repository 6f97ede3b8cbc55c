"""Times how soon callers in Rust, Python and Node.js know of a killed member. See benches/README.md.

The argument is the example `languages-service`. Needs root.
"""

import statistics
import sys
from pathlib import Path
from time import monotonic

sys.path.append(str(Path(__file__).parents[2] / "tests/system"))

from harness.machine import Machine
from languages.cluster import LANGUAGES, Cluster, commands_of

KILLS = 15
# A new member has its connections to its neighbours by then.
SETTLED_AFTER_S = 3


def main() -> None:
    with Machine(sys.argv[1]) as machine:
        cluster = Cluster(machine, machine.folder, commands_of(sys.argv[1], sys.executable))
        callers = [cluster.start(language) for language in LANGUAGES]
        times: dict[str, list[float]] = {caller: [] for caller in callers}
        for _ in range(KILLS):
            victim = cluster.start("rust")
            cluster.until_seen(callers, "rust", 2)
            cluster.read(SETTLED_AFTER_S)
            killed_at = monotonic()
            cluster.processes[victim].kill()
            cluster.until_seen(callers, "rust", 1)
            for caller in callers:
                known = (at for at, who, words in cluster.reports if (who, words) == (caller, ["sees", "rust", "1"]))
                times[caller].append(1e3 * (next(at for at in known if at > killed_at) - killed_at))
    for language, own in zip(LANGUAGES, times.values()):
        later = [one - of_rust for one, of_rust in zip(own, times[callers[0]])]
        print(f"{language}: {statistics.median(own):.1f} ms; after Rust: {statistics.median(later):.1f} ms,", end=" ")
        print(f"at most {max(later):.1f} ms")


main()
