"""Gives the same requests to tidings and to a real Consul, etcd or Eureka, and compares the answers. See rig.py."""

import os
from pathlib import Path

import pytest
from harness.commands import script
from harness.packages import conda_programs

pytestmark = pytest.mark.step("conformance")


@pytest.fixture(scope="module")
def originals():
    # Other versions answer in other ways, so the lists of differences hold for these.
    return conda_programs("consul=1.7.3", "etcd=3.4.16")


@pytest.mark.parametrize("table", sorted(Path(__file__).parent.glob("*_table.py")), ids=lambda table: table.stem)
def test_only_the_intended_answers_differ(table, tidings, originals):
    script(table, TIDINGS=tidings, PATH=f"{originals}:{os.environ['PATH']}")
