"""Django's connections, its on_commit and its tasks."""
import functools
import importlib
import inspect
from typing import Any

from ccr import _run, _threads
from ccr._patching import require, wraps
from ccr._scope import active, after_commit, ordinary, resolve


def patch_connections(base: Any) -> None:
    @wraps(base.BaseDatabaseWrapper, "connect")
    def connect(original: Any, db: Any) -> None:
        resolve()  # Late work waits before it takes a connection.
        with ordinary():  # The statements that set a connection up must not fix the transaction's isolation level.
            original(db)

    @wraps(base.BaseDatabaseWrapper, "on_commit")
    def on_commit(original: Any, db: Any, func: Any, *args: Any, **named: Any) -> None:
        original(db, (lambda: after_commit(func)) if active() else func, *args, **named)

    _run.preconditions.append(_refuse_atomic)
    _threads.cleanups.append(_close_connections)


def _connections() -> list[Any]:
    """This thread's connections."""
    is_configured = importlib.import_module("django.conf").settings.configured
    return list(importlib.import_module("django.db").connections.all()) if is_configured else []


def _refuse_atomic() -> None:
    if any(db.in_atomic_block for db in _connections()):
        raise importlib.import_module("django.db.transaction").TransactionManagementError(
            "ccr.run cannot begin inside atomic. With ATOMIC_REQUESTS, mark its view with non_atomic_requests.")


def _close_connections() -> None:
    for db in _connections():
        db.close()


def patch_tasks(tasks: Any) -> None:
    """A task for a broker is held until the commit, or a worker could start it for rows that never exist."""
    require(tasks.Task, "get_backend")

    @wraps(tasks.Task, "enqueue")
    def hold(original: Any, task: Any, /, *args: Any, **named: Any) -> Any:
        return _held(original, task, args, named) if _must_wait(task) else original(task, *args, **named)

    @wraps(tasks.Task, "aenqueue")
    async def ahold(original: Any, task: Any, /, *args: Any, **named: Any) -> Any:
        return _held(original, task, args, named) if _must_wait(task) else await original(task, *args, **named)


def _must_wait(task: Any) -> bool:
    """A backend joins the transaction if it runs the task in place, or if its application has a table."""
    if not active():
        return False
    backend = task.get_backend()
    app = importlib.import_module("django.apps").apps.get_containing_app_config(type(backend).__module__)
    immediate = importlib.import_module("django.tasks.backends.immediate").ImmediateBackend
    return not isinstance(backend, immediate) and not (app and any(True for _ in app.get_models()))


def _held(enqueue: Any, task: Any, args: Any, named: Any) -> Any:
    """Returns a stand-in for the task's result, which can be read after the commit."""
    args, named = importlib.import_module("django.utils.json").normalize_json([args, named])
    send, results = functools.partial(enqueue, task, *args, **named), []

    async def asend() -> None:
        results.append(await send())

    def result() -> Any:
        if not results:
            raise RuntimeError(f"The task {task.name} is enqueued only after the transaction's commit, so it has no "
                               "result yet. Use it in transaction.on_commit, or use a backend with a table.")
        return results[0]

    if inspect.iscoroutinefunction(enqueue):
        after_commit(asend)
    else:
        after_commit(lambda: results.append(send()))
    return importlib.import_module("django.utils.functional").SimpleLazyObject(result)
