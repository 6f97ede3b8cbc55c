"""Runs scripts that drive a headless Chromium."""

import os
import shutil
from pathlib import Path

from harness.agents import keep_for_pytest
from harness.commands import run
from harness.machine import Machine
from harness.packages import ROOT, TARGET, need, node_modules

SCREENSHOTS = TARGET / "system/screenshots"
# Shorter than the timeouts of the tests, so that the logs are kept.
DRIVE_S = 570


class Browser:
    """Making one installs the programs."""

    def __init__(self) -> None:
        need("npm", "chromium")
        self.modules = node_modules("playwright-core@1.56.1", "axe-core@4.11.0")

    def drive(self, machine: Machine, driver: Path, **variables: str | Path) -> None:
        """Runs a copy of the script, because a module finds packages only in the folders above it."""
        folder = machine.folder
        (folder / "node_modules").symlink_to(self.modules)
        for file in [*ROOT.glob("tests/system/servers/page/*.mjs"), driver]:
            shutil.copy(file, folder)
        SCREENSHOTS.mkdir(parents=True, exist_ok=True)
        variables |= {"TIDINGS": machine.tidings, "PAGE": ROOT / "crates/interfaces/src/ui", "WORK": folder}
        variables |= {"SHOTS": os.environ.get("SHOTS", SCREENSHOTS), "CHROMIUM": str(shutil.which("chromium"))}
        try:
            run("timeout", str(DRIVE_S), "node", driver.name, cwd=folder, **variables)
        finally:
            for log in folder.glob("*.log"):
                keep_for_pytest(log)
