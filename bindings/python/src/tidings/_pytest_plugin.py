"""pytest finds this module through the entry point of the package."""

from collections.abc import Iterator

import pytest

from tidings._member import Member
from tidings.testing import private_cluster


@pytest.fixture
def tidings_cluster() -> Iterator[Member]:
    """The first member of a private cluster, which each member that the test starts will join."""
    with private_cluster() as first:
        yield first
