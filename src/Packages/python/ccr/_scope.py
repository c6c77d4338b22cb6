"""The transaction of the current thread or task, and what waits for its outcome."""
import asyncio
import contextlib
import functools
import inspect
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import FIRST_COMPLETED, Future, wait
from contextvars import ContextVar
from typing import Any, TypeVar

from ccr._control import Outcome, Reply, TransactionError
from ccr._hooks import Hook
from ccr._threads import log, promise, running_loop

Listener = TypeVar("Listener", bound=Callable[[Outcome], object])

# A timer that all requests share inherits the scope of the first one. After a transaction's default timeout, a failed
# scope no longer stops it.
FAILURE_LASTS_S = 60.0

# How long a thread's work waits for Thread.join, while the work that has started the thread still runs.
JOIN_WAIT_S = 5.0

_listeners: list[Callable[[Outcome], object]] = []


class Scope:
    """One attempt of a caller, or one request to a service. Tasks inherit it, and may outlive its work."""

    def __init__(self, token: str, id: str | None, loop: asyncio.AbstractEventLoop | None, is_caller: bool) -> None:
        self.token, self.id, self.is_caller = token, id, is_caller
        self.outcome: Future[Outcome] = promise()
        self.work_ended = threading.Event()
        # Each joined connection tells whether it is in the driver's own transaction.
        self.connections: list[Callable[[], bool]] = []
        # Each of these puts an object of a framework back after a rollback. The key is that object.
        self.repairs: dict[object, Hook] = {}
        self._loop, self._hooks, self._lock = loop, list[Hook](), threading.Lock()
        self._settled_at = 0.0

    @property
    def has_failed(self) -> bool:
        return self.outcome.done() and self.outcome.result() == "failed"

    @property
    def is_late(self) -> bool:
        """New work must wait for the outcome. While a connection is inside BEGIN, the sidecar waits for the work."""
        return (self.work_ended.is_set() and not self.outcome.done()
                and not any(is_busy() for is_busy in self.connections))

    @property
    def is_over(self) -> bool:
        """New work is ordinary work."""
        return self.outcome.done() and (
            self.outcome.result() == "committed"
            or self.work_ended.is_set() and time.monotonic() - self._settled_at > FAILURE_LASTS_S)

    @contextlib.contextmanager
    def working(self) -> Iterator[None]:
        with as_current(self):
            try:
                yield
            finally:
                self.work_ended.set()

    def hold(self, hook: Hook) -> bool:
        """Returns false if the outcome is known already."""
        with self._lock:
            if not self.outcome.done():
                self._hooks.append(hook)
            return not self.outcome.done()

    def settle(self, outcome: Outcome) -> None:
        """Lets late work go on, and then calls the repairs, the listeners and the hooks."""
        with self._lock:
            hooks, repairs, self._hooks, self.repairs, self.connections = self._hooks, self.repairs, [], {}, []
            self._settled_at = time.monotonic()
            self.outcome.set_result(outcome)
        if outcome == "unknown":
            log.error("The outcome of transaction %s is unknown. Its %d hooks do not run.", self.id, len(hooks))
        self.work_ended.wait()  # A handler that still runs after a timeout could fill a cache that a listener clears.
        with ordinary():
            due = list(repairs.values()) if outcome == "failed" else []
            for listener in _listeners:
                loop = self._loop if inspect.iscoroutinefunction(listener) else None
                due.append(Hook(functools.partial(listener, outcome), loop=loop))
        for hook in due + hooks if outcome == "committed" else due:
            try:
                hook.call()
            except Exception:
                log.exception("A hook of transaction %s has failed.", self.id)


current: ContextVar[Scope | None] = ContextVar("ccr", default=None)

# The scope that has started this thread, and a future that completes when that scope's work joins the thread.
starter: ContextVar[tuple[Scope, Future[None]] | None] = ContextVar("ccr-starter", default=None)


@contextlib.contextmanager
def as_current(scope: Scope | None) -> Iterator[None]:
    outer = current.set(scope)
    try:
        yield
    finally:
        current.reset(outer)


def ordinary() -> contextlib.AbstractContextManager[None]:
    """The block is outside any transaction."""
    return as_current(None)


def active() -> Scope | None:
    """The scope whose token new work gets. It does not wait."""
    return None if (scope := current.get()) is None or scope.is_over else scope


def _await_join() -> None:
    """Only a thread that the work waits for is surely its own. Any other may serve all requests, so it is late."""
    if not (started := starter.get()) or started[0] is not current.get():
        return
    scope, joined = started
    either: list[Future[Any]] = [joined, scope.outcome]
    if not wait(either, JOIN_WAIT_S, FIRST_COMPLETED).done and not scope.work_ended.is_set():
        raise RuntimeError(
            f"This thread was started in transaction {scope.id}, which has not joined it. Call Thread.join, or use a "
            "ThreadPoolExecutor. Start an independent thread with ccr.after_commit, or before the transaction.")
    wait(either, return_when=FIRST_COMPLETED)


def resolve() -> Scope | None:
    """The scope of work that begins now. Late work waits for the outcome, and fails unless that is a commit."""
    _await_join()
    # A blocked event loop could not send the response that the outcome needs. The sidecar then does the waiting.
    if (scope := current.get()) and scope.is_late and not running_loop():
        scope.outcome.result()
    if (scope := active()) and scope.work_ended.is_set() and scope.outcome.done() and not scope.is_over:
        why = f"This work was started in transaction {scope.id}, whose outcome is {scope.outcome.result()}."
        remedy = "Start work that must outlive a transaction with ccr.after_commit, or before the transaction."
        raise TransactionError(Reply(scope.outcome.result(), scope.id, error=f"{why} {remedy}"))
    return scope


async def aresolve() -> Scope | None:
    if (scope := current.get()) and scope.is_late:
        await asyncio.wrap_future(scope.outcome)
    return resolve()


def token() -> str | None:
    """The current transaction's token."""
    _await_join()
    return scope.token if (scope := active()) else None


def after_commit(hook: Callable[[], object]) -> None:
    """Calls the hook after the real commit, as ordinary work. Without a transaction it is called at once.

    The hook may be asynchronous. After any other outcome it is dropped.
    """
    scope = current.get()
    with ordinary():
        held = Hook(hook)
    if scope is None or not scope.hold(held) and scope.is_over:
        held.call()


def on_ended(listener: Listener) -> Listener:
    """Calls the listener with the outcome of each attempt of run, and of each request that had a transaction.

    It runs before the after-commit hooks, on any thread. It may be asynchronous.
    """
    _listeners.append(listener)
    return listener
