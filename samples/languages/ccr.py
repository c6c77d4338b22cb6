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


def run(work: Callable[[str], T], options: dict[str, object] | None = None) -> T:
    """Runs work(token) in a transaction, and returns its result after the commit. The work runs again after a conflict.

    The options are timeoutMs, isolation and retries.
    """
    outcome, cause = FAILED, None
    try:
        with socket.socket(socket.AF_UNIX) as sidecar, sidecar.makefile("rb") as lines:
            sidecar.connect(os.environ.get("CCR_SOCKET", "ccr.sock"))
            sidecar.sendall(json.dumps({"version": 1, **(options or {})}).encode() + b"\n")
            while (message := json.loads(lines.readline()))["state"] == "open":
                outcome, cause = FAILED, None
                try:
                    result = work(message["token"])
                except Exception as error:
                    cause = error
                with contextlib.suppress(OSError):  # The sidecar may have given its reason before it closed.
                    sidecar.sendall(b"commit\n" if cause is None else b"rollback\n")
                    outcome = UNKNOWN | {"id": message["id"]} if cause is None else FAILED
            outcome = message
    except (OSError, ValueError) as error:  # The socket broke, or ended before a whole line.
        cause = cause or error
    if outcome["state"] == "committed":
        return result
    raise TransactionError(outcome) from cause
