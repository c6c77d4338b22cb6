"""Thread pools. A job belongs to the transaction that submits it, as with asyncio.to_thread."""
from typing import Any

from ccr._patching import wraps
from ccr._scope import as_current, current


def patch(executors: Any) -> None:
    @wraps(executors.ThreadPoolExecutor, "submit")
    def submit(original: Any, executor: Any, job: Any, /, *args: Any, **named: Any) -> Any:
        if (scope := current.get()) is None:
            return original(executor, job, *args, **named)

        def in_scope() -> Any:
            with as_current(scope):
                return job(*args, **named)

        with as_current(None):  # A new worker must not inherit the scope.
            return original(executor, in_scope)
