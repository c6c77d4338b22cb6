"""A caller's transaction."""
import asyncio
import functools
import inspect
from collections.abc import Awaitable, Callable
from typing import TypeVar

from ccr._control import Channel, TransactionError, begin_run, lost
from ccr._scope import Scope, aresolve, resolve
from ccr._threads import in_thread, running_loop

T = TypeVar("T")

# Each of these raises if a framework is in a transaction of its own.
preconditions: list[Callable[[], None]] = []


def run(work: Callable[[], T], *, timeout_ms: int | None = None, isolation: str | None = None,
        retries: int | None = None, traceparent: str | None = None) -> T:
    """Runs the work in a transaction, and returns its result after the commit. After a conflict it runs again.

    Inside a transaction, the work is a part of that one. Any outcome but a commit raises TransactionError.
    """
    if inspect.iscoroutinefunction(work):
        raise TypeError("ccr.run cannot run asynchronous work. Use: await ccr.arun(work)")
    if resolve():
        return _finished(work())
    talk = _Conversation(timeoutMs=timeout_ms, isolation=isolation, retries=retries, traceparent=traceparent)
    try:
        scope = talk.begin()
        while scope:
            cause = None
            try:
                with scope.working():
                    result = _finished(work())
            except Exception as error:
                cause = error
            scope = talk.answer(cause)
    finally:
        talk.close()
    talk.raise_unless_committed()
    return result


async def arun(work: Callable[[], Awaitable[T]], *, timeout_ms: int | None = None, isolation: str | None = None,
               retries: int | None = None, traceparent: str | None = None) -> T:
    """As run, for asynchronous work. A cancellation rolls back. If the commit has begun, it and its hooks go on."""
    if await aresolve():
        return _finished(await work(), may_be_awaitable=True)
    talk = _Conversation(timeoutMs=timeout_ms, isolation=isolation, retries=retries, traceparent=traceparent)
    step = in_thread(talk.begin)
    try:
        while scope := await asyncio.wrap_future(step):
            cause = None
            try:
                with scope.working():
                    result = _finished(await work(), may_be_awaitable=True)
            except Exception as error:
                cause = error
            step = in_thread(functools.partial(talk.answer, cause))
    except BaseException:
        step.add_done_callback(lambda _: in_thread(talk.close))
        raise
    talk.close()
    talk.raise_unless_committed()
    return result


def _finished(result: T, may_be_awaitable: bool = False) -> T:
    """Refuses a result whose code would run after the commit. The records of some asynchronous ORMs are awaitable."""
    if inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError("The work has returned a generator, which would run after the commit. Return a list.")
    if inspect.iscoroutine(result):
        result.close()
    elif may_be_awaitable or not inspect.isawaitable(result):
        return result
    raise TypeError("The work has returned an awaitable, which would run after the commit. Await it in ccr.arun.")


class _Conversation:
    """The attempts of one run. Its methods block."""

    def __init__(self, **options: object) -> None:
        for precondition in preconditions:
            precondition()
        self._options, self._loop = options, running_loop()
        self._reply = lost(None, may_have_committed=False)
        self._channel: Channel | None = None
        self._scope: Scope | None = None
        self._cause: Exception | None = None
        self._may_have_committed = False

    def begin(self) -> Scope | None:
        self._channel, self._reply = begin_run(self._options)
        return self._next_attempt()

    def answer(self, cause: Exception | None) -> Scope | None:
        """Commits if the work has raised nothing. Returns the next attempt."""
        assert self._channel and self._scope
        self._cause, self._may_have_committed = cause, cause is None
        if not self._channel.say("commit" if cause is None else "rollback"):
            self._may_have_committed = False  # The sidecar may have given its reason before it closed.
        reply = self._channel.read()
        self._reply = reply or lost(self._scope.id, self._may_have_committed)
        if reply and reply.state != "open":
            self._channel.keep()
            self._channel = None
        self._scope.settle(self._reply.outcome)
        return self._next_attempt()

    def close(self) -> None:
        """Rolls back an attempt that has no answer, as after a cancellation."""
        if self._channel:
            self._channel.close()
        if self._scope and not self._scope.outcome.done():
            self._scope.work_ended.set()
            self._scope.settle("unknown" if self._may_have_committed else "failed")

    def raise_unless_committed(self) -> None:
        if self._reply.state != "committed":
            raise TransactionError(self._reply) from self._cause

    def _next_attempt(self) -> Scope | None:
        is_open, self._may_have_committed = self._reply.state == "open", False
        self._scope = Scope(self._reply.token, self._reply.id, self._loop, is_caller=True) if is_open else None
        return self._scope
