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
  <properties><maven.compiler.release>17</maven.compiler.release></properties>
  <dependencies>{dependency}</dependencies>
  <build><plugins><plugin>
    <artifactId>maven-compiler-plugin</artifactId><version>3.14.1</version>
  </plugin></plugins></build>
</project>"""
# The second class is of a dependency, which only the starter's POM and its parent name.
USES_THE_STARTER = """class Shop {
    tidings.spring.TidingsAutoConfiguration starter;
    org.springframework.cloud.client.discovery.DiscoveryClient discovery;
}"""


def install_command(number):
    return block("docs/guides/install.md", "Packages for other languages", "sh", number)


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """A folder whose `dist` has the downloads. The files of a second processor are copies with another native module."""
    folder = tmp_path_factory.mktemp("project")
    run("contrib/packages.sh", folder / "first")
    shutil.copytree(folder / "first", folder / "second")
    with tarfile.open(next(folder.glob("second/*.tgz")), "w:gz") as tarball:
        tarball.addfile(tarfile.TarInfo("package/dist/tidings.linux-other.node"))
    run("contrib/collect.sh", folder / "dist", folder / "first", folder / "second")
    run("sha256sum", "--check", "SHA256SUMS", cwd=folder / "dist")
    return folder


@pytest.fixture(scope="module")
def python(project):
    run(sys.executable, "-m", "venv", project / "venv")
    run("sh", "-ec", install_command(1) + "pip install httpx", cwd=project, PATH=f"{project}/venv/bin:/usr/bin:/bin")
    return project / "venv/bin/python"


@pytest.fixture(scope="module")
def node_server(project):
    (project / "package.json").write_text("{}")
    run("sh", "-ec", install_command(2), cwd=project)
    assert (project / "node_modules/tidings/dist/tidings.linux-other.node").exists()
    return shutil.copy(ROOT / "bindings/node/examples/payments.mjs", project)


@pytest.fixture(scope="module")
def java_class(project):
    options = f"-Dmaven.repo.local={project}/repository {os.environ.get('MAVEN_OPTS', '')}"
    (project / "src/main/java").mkdir(parents=True)
    (project / "src/main/java/Shop.java").write_text(USES_THE_STARTER)
    run("sh", "-ec", install_command(3), cwd=project, MAVEN_OPTS=options)
    dependency = block("docs/interfaces/java.md", "Spring Boot", "xml")
    (project / "pom.xml").write_text(APPLICATION.format(dependency=dependency))
    run("mvn", "--batch-mode", "--quiet", "compile", cwd=project, MAVEN_OPTS=options)
    return project / "target/classes/Shop.class"


# One test, because each test builds its own fixtures.
def test_the_packages_work_in_a_new_project(python, node_server, java_class, machine):
    assert java_class.exists()
    machine.start("payments", "node", node_server, env={"TIDINGS_BIND": "127.0.0.1:7900"})
    assert "answered by" in machine.run(python, ROOT / "bindings/python/examples/shop.py")
