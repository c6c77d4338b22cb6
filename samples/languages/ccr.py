"""Transactions for Python, through ccr-sidecar. Copy this file into your program."""
import contextlib
import json
import os
import socket
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")
FAILED = {"state": "failed", "error": "No connection to the sidecar. The transaction did not commit."}
UNKNOWN = {"state": "unknown", "error": "No answer from the sidecar. The transaction may have committed."}


class TransactionError(Exception):
    """The state is "failed", or "unknown" if the transaction may have committed. The cause is what the work raised."""

    def __init__(self, outcome: dict[str, str]) -> None:
        super().__init__(outcome.get("error"))
        self.state, self.code, self.id = outcome["state"], outcome.get("code"), outcome.get("id")


class _Connection:
    def __init__(self) -> None:
        self.socket = socket.socket(socket.AF_UNIX)
        self.lines = self.socket.makefile("rb")

    def read(self) -> dict[str, str]:
        return dict(json.loads(self.lines.readline()))

    def close(self) -> None:
        self.lines.close()
        self.socket.close()


_kept: list[_Connection] = []
os.register_at_fork(after_in_child=_kept.clear)


def _begin(line: bytes, cleanup: contextlib.ExitStack) -> tuple[_Connection, dict[str, str]]:
    """Returns a connection and its first reply. The sidecar may have closed a kept one."""
    with contextlib.suppress(IndexError, OSError, ValueError):
        sidecar = cleanup.enter_context(contextlib.closing(_kept.pop()))
        sidecar.socket.sendall(line)
        return sidecar, sidecar.read()
    cleanup.close()
    sidecar = cleanup.enter_context(contextlib.closing(_Connection()))
    sidecar.socket.connect(os.environ.get("CCR_SOCKET", "ccr.sock"))
    sidecar.socket.sendall(line)
    return sidecar, sidecar.read()


def run(work: Callable[[str], T], options: dict[str, object] | None = None) -> T:
    """Runs work(token) in a transaction, and returns its result after the commit. The work runs again after a conflict.

    The options are timeoutMs, isolation, retries and traceparent.
    """
    outcome, cause = FAILED, None
    first = json.dumps({"version": 1, "keep": True, **(options or {})}).encode() + b"\n"
    try:
        with contextlib.ExitStack() as cleanup:
            sidecar, message = _begin(first, cleanup)
            while message["state"] == "open":
                outcome, cause = FAILED, None
                try:
                    result = work(message["token"])
                except Exception as error:
                    cause = error
                with contextlib.suppress(OSError):  # The sidecar may have given its reason before it closed.
                    sidecar.socket.sendall(b"commit\n" if cause is None else b"rollback\n")
                    outcome = UNKNOWN | {"id": message["id"]} if cause is None else FAILED
                message = sidecar.read()
            outcome = message
            cleanup.pop_all()
            _kept.append(sidecar)
    except (OSError, ValueError) as error:  # The socket broke, or ended before a whole line.
        cause = cause or error
    if outcome["state"] == "committed":
        return result
    raise TransactionError(outcome) from cause
