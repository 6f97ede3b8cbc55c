"""Keeps the instance of a master true through reloads, upgrades and its end."""

import contextlib
import dataclasses
import json
import math
import os
import signal
import socket
import time
from collections.abc import Callable, Mapping
from typing import Any, cast

from tidings._base_member import starting
from tidings._errors import InvalidError, StoppedError, TidingsError
from tidings._gunicorn.check import BadStatus, HttpCheck
from tidings._gunicorn.worker import Workers
from tidings._member import Member, Registration
from tidings._process import logger, process
from tidings._threads import on_thread
from tidings._types import InstanceFields, RegisterOptions
from tidings._waiting import wait

# The settings that only one process can have at a time.
_EXCLUSIVE = ("TIDINGS_NAME", "TIDINGS_BIND", "TIDINGS_ADVERTISE", "TIDINGS_DATA_DIR", "TIDINGS_RECORD")
# In this variable, the master that SIGUSR2 starts gets the settings for its interim member.
_INTERIM_SETTINGS = "GUNICORN_TIDINGS_INTERIM"
# How long the interim member stays beside the final one. Workers that are booting still join through it.
_INTERIM_OVERLAP = 10.0
_TAKEOVER_RETRY_EVERY = 10.0
# When gunicorn ends for an error, it may have no worker that could empty the listen queue.
_FAILURE_DRAIN_TIMEOUT = 2.0


@dataclasses.dataclass(frozen=True)
class Offer:
    service: str
    fields: InstanceFields
    check: HttpCheck | None
    drain_timeout: float


class Master:
    """All changes happen in gunicorn's loop. Threads only wait, and then wake that loop.

    After SIGUSR2, the old master still has the name, the port and the data directory. So the new one begins with an
    interim member, whose settings are those of a worker, and takes the others over when the old master has ended.
    """

    def __init__(self, arbiter: Any, offer: Offer) -> None:
        self._arbiter = arbiter
        self._offer = offer
        self._workers = Workers()
        self._config: Any = None
        self._bound = _first_tcp_address(arbiter)
        replaced_for_workers = (*_EXCLUSIVE, "TIDINGS_JOIN", "TIDINGS_WORKER_OF")
        self._own_settings = {name: os.environ.get(name, "") for name in replaced_for_workers}
        is_upgrade = arbiter.master_pid == os.getppid() != 0
        interim = json.loads(os.environ.pop(_INTERIM_SETTINGS, "null"))
        needs_interim = is_upgrade and interim and any(self._own_settings[name] for name in _EXCLUSIVE)
        self._member = _start_member(interim if needs_interim else {}, offer)
        self._interim: Member | None = None
        self._take_over_at = 0.0 if needs_interim else math.inf
        self._interim_leaves_at = math.inf
        self._worker_environment = self._member.worker_environment()
        # In an upgrade, the old workers serve the port until the new ones are ready.
        self._is_serving = is_upgrade
        self._has_bad_status = False
        self._has_worker = False
        self._is_drained = False
        self._instance = self._register(self._member)

    def attach(self) -> None:
        self._configure()
        self._before("spawn_worker", self._follow_reload)
        self._before("manage_workers", self._keep_up)
        self._before("stop", self._drain_after_failure)
        self._stop_gunicorn = self._arbiter.handle_term
        self._arbiter.handle_term = self._handle_sigterm
        on_thread("gunicorn", self._wait_for_worker)

    def _before(self, method: str, first: Callable[..., None]) -> None:
        original = getattr(self._arbiter, method)

        def both(*arguments: Any, **named: Any) -> Any:
            first(*arguments, **named)
            return original(*arguments, **named)

        setattr(self._arbiter, method, both)

    def _stated_fields(self) -> InstanceFields:
        return starting(self._offer.fields) if self._offer.check else self._offer.fields

    def _register(self, member: Member) -> Registration:
        fields = self._stated_fields().copy()
        if not self._is_serving:
            fields["status"] = "starting"
        host, port = self._bound
        instance = Registration(wait(member._begin_register(self._offer.service, port, cast("RegisterOptions", fields), host)))
        self._arbiter.log.info("tidings: %s has registered %s", member.name, instance.id)
        if self._is_serving:
            self._add_check(member, instance)
        return instance

    def _add_check(self, member: Member, instance: Registration) -> None:
        if (check := self._offer.check) is None:
            return

        def run() -> None:
            # The member's timeout stands still during a stall, so one run lasts until a worker answers.
            try:
                while member.is_running and not self._workers.draining.is_set() and not self._is_answered(check):
                    member._native.call("set_stalled", True)
                    time.sleep(check.every)
            finally:
                member._native.call("set_stalled", False)

        # The request's own timeouts come first: of the connection, the handshake and the response.
        instance.set_check(run, every=check.every, timeout=4 * check.timeout)

    def _is_answered(self, check: HttpCheck) -> bool:
        """Raises if the check fails. Without a response, it fails only if the last response had a bad status."""
        try:
            check.run(self._offer.service, self._bound, has_tls=self._arbiter.cfg.is_ssl)
        except BadStatus:
            self._has_bad_status = True
            raise
        except OSError as error:
            if self._has_bad_status:
                raise
            # The request waits in the listen queue while the workers are busy, or boot after a reload.
            self._arbiter.log.warning("tidings: no worker has answered the check %s: %s", check.path, error)
            return False
        self._has_bad_status = False
        return True

    def _wait_for_worker(self) -> None:
        self._workers.wait_for_first()
        self._has_worker = True
        self._arbiter.wakeup()

    def _follow_reload(self) -> None:
        if self._arbiter.cfg is not self._config:
            self._configure()

    def _configure(self) -> None:
        self._config = self._arbiter.cfg
        self._config.set("post_worker_init", self._workers.post_worker_init(self._config.post_worker_init))
        self._pass_on_environment()

    def _pass_on_environment(self) -> None:
        """gunicorn sets `raw_env` again in each worker, and undoes it for a reload. A new master gets `env_orig`."""
        variables = [f"{name}={value}" for name, value in self._worker_environment.items()]
        self._config.set("raw_env", [*self._config.raw_env, *variables])
        self._config.env_orig[_INTERIM_SETTINGS] = json.dumps(self._worker_environment)
        os.environ.update(self._worker_environment)

    def _keep_up(self) -> None:
        """This runs at least once a second, and in a reload just before the old workers are stopped."""
        if self._workers.draining.is_set() or not self._member.is_running:
            return
        try:
            if self._has_worker and not self._is_serving:
                self._is_serving = True
                self._add_check(self._member, self._instance)
                self._instance.update(status=self._stated_fields().get("status", "passing"))
            self._follow_address()
            if not self._arbiter.master_pid and self._take_over_at <= time.monotonic():
                self._take_over()
            if self._interim and self._interim_leaves_at <= time.monotonic():
                interim, self._interim = self._interim, None
                interim.leave()
        except TidingsError as error:
            # An exception would end gunicorn.
            logger.error("the instance of %r was not updated: %s", self._offer.service, error)

    def _follow_address(self) -> None:
        """The old workers keep their listener, and serve it during its drain."""
        if not self._arbiter.LISTENERS or (bound := _first_tcp_address(self._arbiter)) == self._bound:
            return
        old = self._instance
        has_same_id = "id" in self._offer.fields or bound[1] == self._bound[1]
        self._bound = bound
        self._interim_leaves_at = 0.0
        if not has_same_id:
            self._instance = self._register(self._member)
        old.drain(self._offer.drain_timeout)
        old.withdraw()
        if has_same_id:
            self._instance = self._register(self._member)

    def _take_over(self) -> None:
        self._take_over_at = time.monotonic() + _TAKEOVER_RETRY_EVERY
        targets = f"{self._member.address} {self._own_settings['TIDINGS_JOIN']}"
        settings = self._own_settings | {"TIDINGS_JOIN": targets}
        with contextlib.ExitStack() as on_failure:
            member = on_failure.enter_context(_start_member(settings, self._offer))
            self._instance = self._register(member)
            on_failure.pop_all()
        self._interim = self._member
        self._member = member
        self._take_over_at = math.inf
        self._interim_leaves_at = time.monotonic() + _INTERIM_OVERLAP
        self._worker_environment = member.worker_environment()
        self._pass_on_environment()

    def _handle_sigterm(self) -> None:
        """gunicorn's loop goes on during the drain, and so replaces the workers that end meanwhile."""
        if self._is_drained:
            self._stop_gunicorn()
        elif not self._workers.draining.is_set():
            self._arbiter.log.info("tidings: draining; the signal is handled again afterwards")
            self._workers.draining.set()
            on_thread("gunicorn", self._drain_and_stop)

    def _drain_and_stop(self) -> None:
        try:
            self._drain(self._offer.drain_timeout)
        finally:
            self._is_drained = True
            self._arbiter.signal(signal.SIGTERM, None)

    def _drain_after_failure(self, graceful: bool = True) -> None:
        """SIGINT and SIGQUIT stop gunicorn at once, and then once more gracefully."""
        if graceful and not self._is_drained:
            self._drain(min(self._offer.drain_timeout, _FAILURE_DRAIN_TIMEOUT))
        self._is_drained = True

    def _drain(self, timeout: float) -> None:
        members = [one for one in (self._member, self._interim) if one and one.is_running]
        with contextlib.suppress(StoppedError):
            for drain in [member._native.call("drain", timeout) for member in members]:
                wait(drain)
        if not self._instance._native.call("is_address_shared"):
            self._workers.port_unused.set()


def _start_member(variables: Mapping[str, str], offer: Offer) -> Member:
    """Its watchdog takes the instance out while the check gets no response, but only if another instance passes."""
    member = Member(**{name.removeprefix("TIDINGS_").lower(): value for name, value in variables.items()})
    has_check = offer.check is not None
    member._note_start(wait(process().begin_start(member._settings, has_event_loop=has_check)))
    if has_check:
        on_thread("gunicorn", wait, member._native.call("watch_loop"))
    return member


def _first_tcp_address(arbiter: Any) -> tuple[str, int]:
    # With `reuse_port`, only the workers have listeners.
    addresses = [listener.getsockname() for listener in arbiter.LISTENERS] or arbiter.cfg.address
    for host, port, *_ in (one for one in addresses if isinstance(one, tuple)):
        if port == 0:
            raise InvalidError("with reuse_port, port 0 gives each worker another port; bind a fixed one")
        return (host if ":" in host else socket.gethostbyname(host)), port
    raise InvalidError("gunicorn listens on no TCP port; bind one, so that other members can call it")
