"""The background tasks of Starlette and FastAPI."""
import functools
import gc
from types import FunctionType, ModuleType
from typing import Any

from ccr._patching import wraps
from ccr._scope import active, after_commit

_HANDLES = {"Session", "AsyncSession", "Connection", "AsyncConnection", "connection", "PoolConnectionProxy"}
_LIBRARIES = {"sqlalchemy", "psycopg", "psycopg2", "asyncpg"}


def patch(background: Any) -> None:
    """A task runs after the commit. One that has got a dependency's session must run before that dependency ends."""

    @wraps(background.BackgroundTask, "__call__")
    async def call(original: Any, task: Any) -> None:
        if active() and not _has_session([task.func, *task.args, *task.kwargs.values()]):
            after_commit(functools.partial(original, task))
        else:
            await original(task)


def _has_session(objects: list[Any], depth: int = 4) -> bool:
    """Looks into closures, containers and attributes, but not into globals, and not into a library's own objects."""
    inner: list[Any] = []
    for one in objects:
        kinds = [kind for kind in type(one).__mro__ if kind.__module__.partition(".")[0] in _LIBRARIES]
        if any(kind.__name__ in _HANDLES for kind in kinds):
            return True
        if isinstance(one, FunctionType):
            inner += [*(one.__closure__ or ()), *(one.__defaults__ or ())]
        elif not kinds and not issubclass(type(one), (type, ModuleType)):
            inner += gc.get_referents(one)
    return depth > 0 and _has_session(inner, depth - 1)
