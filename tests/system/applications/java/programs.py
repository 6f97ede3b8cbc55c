"""Builds the programs for Java from their published packages, and gives the commands that start them."""

import hashlib
import os
import shutil
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[3]
BUILT = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve() / "applications/java"
STARTERS = ROOT / "bindings/spring/pom.xml"
RESOLVE = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath"

# These only save processor time and memory.
THRIFT = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xms128m", "-Xmx256m"]
THRIFT += ["-XX:-UsePerfData", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote"]

LINE_4 = {"boot": "3.5.16", "cloud": "2025.0.3", "jackson": "com.fasterxml.jackson", "alibaba": "2025.0.0.0"}
LINE_5 = {"boot": "4.2.1", "cloud": "2026.0.1", "jackson": "tools.jackson"}

SPRING_PARTS = ["demo/Arguments.java", "demo/Calls.java", "application.properties"]
PARTS = {
    "Cloud": [*SPRING_PARTS, "application-tuned.properties"],
    "Gateway": SPRING_PARTS,
    "Dubbo": [*SPRING_PARTS, "demo/Greeter.java"],
    "Nacos": ["demo/Calls.java"],
    "Payments": ["demo/Calls.java"],
    "EurekaServer": [],
    "Starter": ["demo/Calls.java"],
    "SpringCallers": ["demo/Calls.java"],
    "Secured": [],
    "Deployed": [],
    "Xds": ["demo/Calls.java"],
}


@dataclass(frozen=True)
class Program:
    """A class of demo/, with the packages that the profiles and the versions choose in pom.xml."""

    name: str
    main: str
    profiles: str
    versions: Mapping[str, str]

    @property
    def folder(self) -> Path:
        return BUILT / self.name

    def command(self, *options: str) -> list[str]:
        """The options are those of the JVM."""
        return ["java", *THRIFT, *options, f"@{self.folder}/classpath", f"demo.{self.main}"]

    def build(self) -> None:
        """Does nothing if the last build had the same input. Only this needs the network."""
        if "starter" in self.versions:
            install_starters()
        parts = [HERE / name for name in (f"demo/{self.main}.java", *PARTS[self.main])]
        inputs = repr(self).encode() + b"".join(path.read_bytes() for path in (HERE / "pom.xml", *parts))
        stamp = self.folder / hashlib.sha256(inputs).hexdigest()
        if stamp.exists():
            return
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        packages = self._resolve()
        (self.folder / "classpath").write_text(f'-cp "{self._compile(parts, packages)}:{packages}"')
        stamp.touch()

    def _resolve(self) -> str:
        file = self.folder / "packages"
        versions = [f"-D{name}={version}" for name, version in self.versions.items()]
        maven = ["mvn", "-B", "-q", "-f", str(HERE / "pom.xml"), f"-P{self.profiles}", *versions]
        options = {"MAVEN_OPTS": " ".join([*THRIFT, os.environ.get("MAVEN_OPTS", "")])}
        run(*maven, RESOLVE, f"-Dmdep.outputFile={file}", env=os.environ | options)
        return file.read_text()

    def _compile(self, parts: list[Path], packages: str) -> Path:
        classes, jar = self.folder / "classes", self.folder / "demo.jar"
        sources = [str(path) for path in parts if path.suffix == ".java"]
        thrift = [f"-J{flag}" for flag in THRIFT]
        run("javac", *thrift, "-proc:none", "-nowarn", "-cp", packages, "-d", str(classes), *sources)
        for path in parts:
            if path.suffix != ".java":
                shutil.copy(path, classes)
        Path(shutil.make_archive(str(classes), "zip", classes)).rename(jar)
        return jar


def run(*command: str, env: Mapping[str, str] | None = None) -> None:
    """Has a low priority, because other rows may be counting calls."""
    subprocess.run(["nice", "-n", "10", *command], env=env, check=True, timeout=3600)


def install_starters() -> None:
    """As the guide says. That replaces jars which other tests use, so it is skipped unless a source has changed."""
    folder = STARTERS.parent
    sources = sorted([STARTERS, *folder.glob("*/pom.xml"), *folder.glob("src/main/**/*")])
    digest = hashlib.sha256(b"".join(path.read_bytes() for path in sources if path.is_file())).hexdigest()
    stamp = BUILT / "starters"
    if stamp.exists() and stamp.read_text() == digest:
        return
    run("mvn", "-B", "-q", "-f", str(STARTERS), "install")
    BUILT.mkdir(parents=True, exist_ok=True)
    stamp.write_text(digest)


def with_starter(main: str, boot: int, profiles: str = "starter") -> Program:
    versions = {
        **{3: LINE_4, 4: LINE_5}[boot],
        "starter": f"tidings-spring-boot{boot}-starter",
        "tidings": ElementTree.parse(STARTERS).findtext("{*}version", ""),
    }
    return Program(f"{main.lower()}-boot{boot}", main, profiles, versions)


GRPC_JAVA = Program("grpc-java", "Xds", "grpc", {"grpc": "1.86.0"})
EUREKA_SERVER = Program("eureka-server", "EurekaServer", "spring,eureka-server", LINE_4)
