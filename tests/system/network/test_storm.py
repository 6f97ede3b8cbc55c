"""Members that start together become quiet. The benchmark `storm-speed` limits the time until they know each other."""

import pytest
from network.storm import WATCHED_S, Storm

pytestmark = pytest.mark.step("storm")

# The packets per second that each member may receive: in any five seconds after all views are complete, and from ten
# seconds after that on.
PACKETS_AFTER = 30
PACKETS_IDLE = 5


@pytest.fixture(scope="module")
def tidings(optimised_tidings):
    return optimised_tidings


def test_300_members_settle(machine):
    storm = Storm(machine)
    storm.play()
    complete = storm.complete_at
    most = max(storm.packet_rate(at, at + 5.5) for at, _ in storm.packets if complete <= at <= complete + 14)
    idle = storm.packet_rate(complete + 10, complete + WATCHED_S)
    figures = f"complete after {complete - storm.started_at:.1f} s; then at most {most:.1f} packets/s, {idle:.1f} idle"
    print(figures)
    assert most <= PACKETS_AFTER, figures
    assert idle <= PACKETS_IDLE, figures
