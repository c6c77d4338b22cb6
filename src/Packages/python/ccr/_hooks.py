"""Calls a program's function later, with the context variables and on the event loop that it came with."""
import asyncio
import contextvars
import inspect
from collections.abc import Callable
from dataclasses import dataclass, field

from ccr._threads import log, running_loop

_tasks: set[asyncio.Task[None]] = set()  # An event loop has only weak references to its tasks.


@dataclass
class Hook:
    """The function may return an awaitable."""

    function: Callable[[], object]
    context: contextvars.Context = field(default_factory=contextvars.copy_context)
    loop: asyncio.AbstractEventLoop | None = field(default_factory=running_loop)

    def call(self) -> None:
        """Returns when the hook has ended. Only on the thread of an event loop, an awaitable goes on as a task."""
        if self.loop and self.loop.is_running() and self.loop is not running_loop():
            self.context.run(self._call_from_afar, self.loop)
        elif inspect.isawaitable(result := self.context.run(self.function)):
            if loop := running_loop():
                _tasks.add(task := loop.create_task(_finish(result), context=self.context))
                task.add_done_callback(_forget)
            else:
                self.context.run(lambda: asyncio.run(_finish(result)))

    def _call_from_afar(self, loop: asyncio.AbstractEventLoop) -> None:
        asyncio.run_coroutine_threadsafe(self._call_on_loop(), loop).result()

    async def _call_on_loop(self) -> None:
        await _finish(self.function())


async def _finish(result: object) -> None:
    if inspect.isawaitable(result):
        await result


def _forget(task: asyncio.Task[None]) -> None:
    _tasks.discard(task)
    if not task.cancelled() and (error := task.exception()):
        log.error("A hook has failed.", exc_info=error)
