#!/usr/bin/env python3
"""Measures how soon the agent's web page shows a kill, and a thousand members. Prints a table. Needs root.

    benches/page/run.py TIDINGS
"""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "tests/system"))

from harness.browser import Browser
from harness.machine import Machine

if len(sys.argv) != 2:
    sys.exit(__doc__)
browser = Browser()
with Machine(sys.argv[1]) as machine:
    browser.drive(machine, Path(__file__).with_name("measure.mjs"))
