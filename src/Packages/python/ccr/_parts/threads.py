"""Plain threads. One that a transaction's work starts is in that transaction once the work joins it."""
import contextlib
from concurrent.futures import InvalidStateError
from typing import Any

from ccr._patching import wraps
from ccr._scope import active, current, ordinary, starter
from ccr._threads import promise


def patch(threading: Any) -> None:
    @wraps(threading.Thread, "start")
    def start(original: Any, thread: Any) -> None:
        if (scope := active()) is None:
            original(thread)
            return
        run, thread.ccr_starter = thread.run, (scope, promise())

        def run_in_scope() -> None:
            del thread.run
            if current.get() is None:  # Otherwise the program has given the thread a context.
                current.set(scope)
                starter.set(thread.ccr_starter)
            run()

        thread.run = run_in_scope
        with ordinary():
            original(thread)

    @wraps(threading.Thread, "join")
    def join(original: Any, thread: Any, *args: Any, **named: Any) -> None:
        def admit(_: object = None) -> None:
            with contextlib.suppress(InvalidStateError):
                thread.ccr_starter[1].set_result(None)

        if hasattr(thread, "ccr_starter") and thread.ccr_starter[0] is current.get():
            if (own := starter.get()) and own[0] is current.get():
                own[1].add_done_callback(admit)  # This thread may itself serve all requests.
            else:
                admit()
        original(thread, *args, **named)
