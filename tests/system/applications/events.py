"""The events of a play, in their order, and how a consumer's calls show that it knows of each."""

import contextlib
import itertools
import signal
import time
from collections.abc import Callable, Iterator

from applications import Call, Consumer, Provider
from harness.hosts import Host
from registries import NoEquivalent, Registry
from results import Outcome, Result
from row import Row
from stage import Stage

# With two instances and a random choice, so many calls in a row miss one of them once in 10^12 times.
STREAK = 40
FIRST_PORT, PORT_STEP = 20010, 10

# Gets the calls since an event. Returns the time from which they show the new state, or None if they do not yet.
Sign = Callable[[list[Call]], float | None]


class Play:
    """Fills in `result` as it goes, so that an exception leaves the earlier events there."""

    def __init__(self, stage: Stage, row: Row, registry: Registry, result: Result) -> None:
        self.stage, self.row, self.registry, self.result = stage, row, registry, result
        self.ports = itertools.count(FIRST_PORT, PORT_STEP)
        self.providers: list[Provider] = []

    def run(self) -> None:
        first = self.start()
        second = self.add_provider("second")
        self.maintenance(first, second)
        if self.row.reads_weights:
            self.weights(first, second)
        self.restart("restart-a", self.stage.a, True, first, second)
        self.restart("restart-b", self.stage.b, True, first, second)
        self.end("sigterm", first, signal.SIGTERM, second)
        third = self.add_provider("third")
        self.end("kill", second, signal.SIGKILL, third)
        self.lose_last(third)
        fourth = self.add_provider("return")
        # A circuit breaker may still refuse calls, which must not count for the next event.
        self.wait_for(serves(fourth), time.time())
        self.restart("bare-a", self.stage.a, False, fourth)
        self.new_consumer(fourth)
        self.bare_consumer_agent()

    def start(self) -> Provider:
        provider = self.provider()
        self.consumer = Consumer(self.stage, self.row, self.registry.address(self.stage.b), self.stage.b, "consumer")
        with self.event("start", self.consumer.calls()[0].start_s) as outcome:
            if not self.learn(outcome, reaches(provider)):
                raise TimeoutError("the consumer does not find the first provider")
            self.hold(self.row.start_s)
        self.result.start_errors = max(provider.errors(), self.consumer.errors(), key=len)
        self.registry.save_state("start")
        return provider

    def add_provider(self, event: str) -> Provider:
        provider = self.provider()
        with self.event(event, provider.ready_s) as outcome:
            self.learn(outcome, reaches(provider))
        return provider

    def maintenance(self, provider: Provider, other: Provider) -> None:
        with self.event("maintenance") as outcome:
            self.registry.set_maintenance(provider.port, True)
            self.learn(outcome, only(other))
        with self.event("maintenance-end") as outcome:
            self.registry.set_maintenance(provider.port, False)
            self.learn(outcome, reaches(provider))

    def weights(self, light: Provider, heavy: Provider) -> None:
        with self.event("weight") as outcome:
            self.registry.set_weight(heavy.port, 10_000)
            self.registry.set_weight(light.port, 1)
            self.learn(outcome, only(heavy))
            self.registry.set_weight(heavy.port, 100)
            self.registry.set_weight(light.port, 100)
            if self.wait_for(reaches(light), time.time()) is None:
                outcome.knows_s = None

    def restart(self, event: str, host: Host, keeps_data: bool, *providers: Provider) -> None:
        """The time is that until the last failed call. Afterwards, all providers must get calls."""
        with self.event(event) as outcome:
            self.registry.restart(host, keeps_data)
            self.hold(self.row.hold_s)
            if self.wait_for(serves(*providers), time.time()) is not None:
                failures = [call.start_s for call in self.consumer.calls(outcome.begin_s) if call.port is None]
                outcome.knows_s = max(failures, default=outcome.begin_s) - outcome.begin_s

    def end(self, event: str, provider: Provider, how: signal.Signals, other: Provider) -> None:
        with self.event(event) as outcome:
            provider.process.stop(how, self.row.limit_s + 60)
            self.learn(outcome, only(other))

    def lose_last(self, provider: Provider) -> None:
        """Calls fail whether or not the consumer knows. So it gets the time that it has needed for a SIGTERM."""
        provider.process.stop(signal.SIGTERM, self.row.limit_s + 60)
        self.hold(5 + max(self.row.poll_s, self.result.events["sigterm"].knows_s or 0))

    def new_consumer(self, provider: Provider) -> None:
        """It runs beside the agent that has lost its data."""
        old, host = self.consumer, self.stage.a
        self.result.events["new-consumer"] = Outcome(time.time())
        # Some frameworks do not start without a provider.
        with contextlib.suppress(ChildProcessError, TimeoutError):
            self.consumer = Consumer(self.stage, self.row, self.registry.address(host), host, "new-consumer")
            with self.event("new-consumer", self.consumer.calls()[0].start_s) as outcome:
                self.learn(outcome, reaches(provider))
            self.consumer.process.stop(signal.SIGKILL)
        self.consumer = old
        self.registry.save_state("new-consumer")

    def bare_consumer_agent(self) -> None:
        """A consumer can go on with its last list, so only a new provider shows that it still follows the registry."""
        with contextlib.suppress(NoEquivalent):
            self.registry.restart(self.stage.b, keeps_data=False)
            self.add_provider("bare-b")

    def provider(self) -> Provider:
        self.providers.append(Provider(self.stage, self.row, self.registry.address(self.stage.a), next(self.ports)))
        return self.providers[-1]

    @contextlib.contextmanager
    def event(self, name: str, begin_s: float | None = None) -> Iterator[Outcome]:
        """Counts the calls within the context. An event that the registry does not have gets no outcome."""
        outcome = Outcome(begin_s or time.time())
        with contextlib.suppress(NoEquivalent):
            yield outcome
            end_s = time.time()
            # A call that fails by its timeout is reported late.
            self.wait_for(lambda calls: end_s if len(calls) >= STREAK * 3 // 4 else None, end_s)
            calls = self.consumer.calls(outcome.begin_s)
            outcome.calls, outcome.failed = len(calls), sum(call.port is None for call in calls)
            self.result.events[name] = outcome
            print(f"{time.strftime('%T')} {name}: {outcome}")

    def learn(self, outcome: Outcome, sign: Sign) -> bool:
        known_s = self.wait_for(sign, outcome.begin_s)
        outcome.knows_s = None if known_s is None else max(0, known_s - outcome.begin_s)
        return known_s is not None

    def wait_for(self, sign: Sign, since_s: float) -> float | None:
        """None if the calls since that time do not show the sign within the row's limit."""

        def shown() -> float | None:
            return sign(self.consumer.calls(since_s))

        with contextlib.suppress(TimeoutError):
            self.consumer.process.wait_until("", lambda: shown() is not None, self.row.limit_s, every=0.25)
        return shown()

    def hold(self, seconds: float) -> None:
        """Lets the calls go on. Raises ChildProcessError if the consumer ends."""
        end_s = time.monotonic() + seconds
        self.consumer.process.wait_until("", lambda: time.monotonic() > end_s, seconds + 60, every=0.25)


def reaches(provider: Provider) -> Sign:
    """From the first call that the provider answers."""
    return lambda calls: next((call.start_s for call in calls if call.port == provider.port), None)


def only(provider: Provider) -> Sign:
    """From the last call that has failed or has gone elsewhere, once the provider has answered STREAK in a row."""

    def sign(calls: list[Call]) -> float | None:
        if len(calls) < STREAK or any(call.port != provider.port for call in calls[-STREAK:]):
            return None
        return max((call.start_s for call in calls if call.port != provider.port), default=0)

    return sign


def serves(*providers: Provider) -> Sign:
    """The last STREAK calls were answered, and each of the providers has answered one."""
    ports = {provider.port for provider in providers}

    def sign(calls: list[Call]) -> float | None:
        is_steady = len(calls) >= STREAK and all(call.port for call in calls[-STREAK:])
        return calls[-1].start_s if is_steady and ports <= {call.port for call in calls} else None

    return sign
