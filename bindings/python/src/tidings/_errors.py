"""The exceptions of the package."""

import contextlib


class TidingsError(Exception):
    """The base of all errors of tidings. An argument of the wrong type raises `TypeError` instead."""


class InvalidError(TidingsError, ValueError):
    """An argument, a setting or a variable breaks a rule."""


class StartError(TidingsError):
    """The member could not start or join."""


class NoInstanceError(TidingsError, LookupError):
    """There is no instance to call, or no member to ask."""


class RefusedError(TidingsError):
    """A limit, the policy or the present state forbids this."""


class StoppedError(TidingsError, RuntimeError):
    """The member has not started yet, has left, or has stopped by itself."""


class ForkedError(TidingsError, RuntimeError):
    """The member belongs to the parent of this process."""


class InternalError(TidingsError, RuntimeError):
    """A bug in tidings, or the system has no thread or descriptor left."""


# The native module reads this.
CLASSES: dict[str, type[Exception]] = {
    "type": TypeError,
    "invalid": InvalidError,
    "start": StartError,
    "no_instance": NoInstanceError,
    "refused": RefusedError,
    "timeout": TimeoutError,
    "stopped": StoppedError,
    "forked": ForkedError,
    "internal": InternalError,
}


def unless_forked() -> contextlib.suppress:
    """For the end of a `with` block, and for greenlets: a forked child goes on with both, but without the member."""
    return contextlib.suppress(ForkedError)


def describe(error: BaseException) -> str:
    return f"{type(error).__name__}: {error}".removesuffix(": ")
