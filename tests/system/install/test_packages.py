"""Installs the packages of a release with the commands of the manual, and uses them."""

import os
import shutil
import sys
import tarfile

import pytest
from harness.commands import run
from harness.manual import block
from harness.packages import ROOT

pytestmark = pytest.mark.step("packages")

APPLICATION = """<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId>
  <artifactId>shop</artifactId>
  <version>1</version>
  <properties><maven.compiler.release>25</maven.compiler.release></properties>
  <dependencies>{dependency}</dependencies>
  <build><plugins><plugin>
    <artifactId>maven-compiler-plugin</artifactId><version>3.16.0</version>
  </plugin></plugins></build>
</project>"""
# The second class is of a dependency, which only the starter's POM and its parent name.
USES_THE_STARTER = """class Shop {
    tidings.spring.TidingsAutoConfiguration starter;
    org.springframework.cloud.client.discovery.DiscoveryClient discovery;
}"""


def install_command(number):
    return block("docs/guides/install.md", "Packages for other languages", "sh", number)


def build_downloads(folder):
    """Fills `dist`. The files of a second processor are copies with another native module."""
    run("contrib/packages.sh", folder / "first")
    shutil.copytree(folder / "first", folder / "second")
    with tarfile.open(next(folder.glob("second/*.tgz")), "w:gz") as tarball:
        tarball.addfile(tarfile.TarInfo("package/dist/tidings.linux-other.node"))
    run("contrib/collect.sh", folder / "dist", folder / "first", folder / "second")
    run("sha256sum", "--check", "SHA256SUMS", cwd=folder / "dist")


def install_wheel(project):
    run(sys.executable, "-m", "venv", project / "venv")
    run("sh", "-ec", install_command(1) + "pip install httpx", cwd=project, PATH=f"{project}/venv/bin:/usr/bin:/bin")
    return project / "venv/bin/python"


def install_tarball(project):
    (project / "package.json").write_text("{}")
    run("sh", "-ec", install_command(2), cwd=project)
    assert (project / "node_modules/tidings/dist/tidings.linux-other.node").exists()
    return shutil.copy(ROOT / "bindings/node/examples/payments.mjs", project)


def compile_with_starter(project):
    options = f"-Dmaven.repo.local={project}/repository {os.environ.get('MAVEN_OPTS', '')}"
    (project / "src/main/java").mkdir(parents=True)
    (project / "src/main/java/Shop.java").write_text(USES_THE_STARTER)
    run("sh", "-ec", install_command(3), cwd=project, MAVEN_OPTS=options)
    dependency = block("docs/interfaces/java.md", "Spring Boot", "xml")
    (project / "pom.xml").write_text(APPLICATION.format(dependency=dependency))
    run("mvn", "--batch-mode", "--quiet", "compile", cwd=project, MAVEN_OPTS=options)
    assert (project / "target/classes/Shop.class").exists()


def test_the_packages_work_in_a_new_project(tmp_path, request):
    # A fixture would do all this twice. `machine` comes last, because it leaves the network.
    build_downloads(tmp_path)
    python, node_server = install_wheel(tmp_path), install_tarball(tmp_path)
    compile_with_starter(tmp_path)
    machine = request.getfixturevalue("machine")
    machine.start("payments", "node", node_server, env={"TIDINGS_BIND": "127.0.0.1:7900"})
    assert "answered by" in machine.run(python, ROOT / "bindings/python/examples/shop.py")
