"""Threads that wait for the sidecar. An event loop may be blocked or closed, so no outcome depends on one."""
import asyncio
import contextvars
import logging
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any, TypeVar

T = TypeVar("T")
log = logging.getLogger("ccr")

# These run at the end of each thread, and close what a hook has opened there.
cleanups: list[Callable[[], object]] = []


def running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


def promise() -> Future[Any]:
    """A future that a cancelled waiter does not cancel."""
    future: Future[Any] = Future()
    future.set_running_or_notify_cancel()
    return future


def in_thread(function: Callable[[], T]) -> Future[T]:
    """Calls the function on a new thread, outside any transaction. The program's exit waits for that thread."""
    future: Future[T] = promise()

    def main() -> None:
        try:
            future.set_result(function())
        except BaseException as error:
            future.set_exception(error)
        for cleanup in cleanups:
            cleanup()

    thread = threading.Thread(target=contextvars.Context().run, args=(main,), name="ccr", daemon=False)
    contextvars.Context().run(thread.start)
    return future
