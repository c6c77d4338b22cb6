"""Ccr for Django. Copy this file beside manage.py, and put "ccr_django.middleware" first in MIDDLEWARE."""
import contextlib
import http.client
import json
import logging
import os
import re
import socket
import threading
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any, TypeVar
from urllib.parse import urlsplit

from django.db import connections  # type: ignore[import]
from django.db.backends.base.base import BaseDatabaseWrapper  # type: ignore[import]
from django.db.transaction import TransactionManagementError  # type: ignore[import]
from django.http import HttpResponseBadRequest  # type: ignore[import]

T = TypeVar("T")
HEADER = "ccr-transaction"
CALLS = urlsplit(os.environ.get("CCR_CALLS", "http://127.0.0.1:3500"))
FAILED = {"state": "failed", "error": "No connection to the sidecar. The transaction did not commit."}
UNKNOWN = {"state": "unknown", "error": "No answer from the sidecar. The transaction may have committed."}
log = logging.getLogger("ccr")


class TransactionError(Exception):
    """The state is "failed", or "unknown" if the transaction may have committed. The cause is what the work raised."""

    def __init__(self, outcome: dict[str, str]) -> None:
        super().__init__(outcome.get("error"))
        self.state, self.code, self.id = outcome["state"], outcome.get("code"), outcome.get("id")


@dataclass
class _Scope:
    """One attempt of a caller, or one request to a service."""

    token: str
    id: str
    hooks: list[Callable[[], object]] = field(default_factory=list)

    def settle(self, state: str) -> None:
        if state == "unknown":
            log.error("The outcome of transaction %s is unknown. Its %d hooks do not run.", self.id, len(self.hooks))
        for hook in self.hooks if state == "committed" else []:
            try:
                hook()
            except Exception:
                log.exception("A hook of transaction %s has failed.", self.id)


class _Sidecar(socket.socket):
    def __init__(self) -> None:
        super().__init__(socket.AF_UNIX)
        self.lines = self.makefile("rb")

    def begin(self, first: dict[str, object]) -> dict[str, str]:
        with contextlib.suppress(OSError):
            self.connect(os.environ.get("CCR_SOCKET", "ccr.sock"))
            self.say(json.dumps({"version": 1, **first}))
        return self.read(FAILED)

    def say(self, line: str) -> bool:
        with contextlib.suppress(OSError):
            self.sendall(f"{line}\n".encode())
            return True
        return False

    def read(self, if_lost: dict[str, str]) -> dict[str, str]:
        with contextlib.suppress(OSError, ValueError):
            return dict(json.loads(self.lines.readline()))
        return if_lost

    def __exit__(self, *_: object) -> None:
        self.lines.close()
        self.close()


_scope: ContextVar[_Scope | None] = ContextVar("ccr", default=None)


def token() -> str | None:
    """The current transaction's token."""
    return scope.token if (scope := _scope.get()) else None


def run(work: Callable[[], T], **options: object) -> T:
    """Runs the work in a transaction, again after a conflict. Inside a transaction, it is a part of that one."""
    if token():
        return work()
    if any(db.in_atomic_block for db in connections.all()):
        raise TransactionManagementError("run cannot begin inside atomic. Mark its view with non_atomic_requests.")
    cause = None
    with _Sidecar() as sidecar:
        reply = sidecar.begin(options)
        while reply["state"] == "open":
            scope, cause = _Scope(reply["token"], reply["id"]), None
            try:
                with _entered(scope):
                    result = work()
            except Exception as error:
                cause = error
            may_commit = sidecar.say("commit" if cause is None else "rollback") and cause is None
            reply = sidecar.read((UNKNOWN if may_commit else FAILED) | {"id": scope.id})
            scope.settle(reply["state"])
    if reply["state"] != "committed":
        raise TransactionError(reply) from cause
    return result


def middleware(get_response: Callable[[Any], Any]) -> Callable[[Any], Any]:
    def handle(request: Any) -> Any:
        if HEADER not in request.headers:
            return get_response(request)
        scope = _Scope(request.headers[HEADER], request.headers.get(f"{HEADER}-id"))
        if not re.fullmatch(r"[\w-]+", scope.token):
            return HttpResponseBadRequest(f"The header {HEADER} is not a token.")
        with _entered(scope):
            response = get_response(request)
            if response.streaming:  # Its queries belong to the transaction too.
                response.streaming_content = list(response)
        if scope.hooks:
            sidecar = _Sidecar()
            if (reply := sidecar.begin({"watch": scope.token}))["state"] != "watching":
                with sidecar:
                    raise TransactionError(reply)
            threading.Thread(target=_settle_later, args=(scope, sidecar), daemon=False).start()
        response[HEADER] = "joined"
        return response

    return handle


def _settle_later(scope: _Scope, sidecar: _Sidecar) -> None:
    with sidecar:
        scope.settle(sidecar.read(UNKNOWN)["state"])
    connections.close_all()


@contextlib.contextmanager
def _entered(scope: _Scope) -> Iterator[None]:
    outer = _scope.set(scope)
    try:
        yield
    finally:
        _scope.reset(outer)
        for db in connections.all():
            try:
                _join(db)
            except Exception:
                db.close()


def _join(db: Any) -> None:
    """Moves a connection into the current transaction, or out of its last one."""
    wanted = token() or ""
    if db.connection is None or getattr(db, "ccr_token", "") == wanted:
        return
    db.ccr_token = None  # After an error, the next use tries again.
    with db.wrap_database_errors, contextlib.closing(db.connection.cursor()) as cursor:
        if not db.autocommit:
            db.connection.autocommit = True  # Otherwise the driver would send BEGIN first.
        try:
            cursor.execute(f"SET ccr_transaction = '{wanted}'")
        finally:
            if not db.autocommit:
                db.connection.autocommit = False
    db.ccr_token = wanted


def _wraps(owner: type, name: str) -> Callable[[Callable[..., None]], None]:
    """Replaces a method by the decorated function, which gets the original as its first argument."""
    original = getattr(owner, name)
    return lambda wrapper: setattr(owner, name, lambda *args, **named: wrapper(original, *args, **named))


@_wraps(BaseDatabaseWrapper, "connect")
def _connect(original: Any, db: Any) -> None:
    db.ccr_token, outer = "", _scope.set(None)  # A connection's setup is ordinary work.
    try:
        original(db)
    finally:
        _scope.reset(outer)


@_wraps(BaseDatabaseWrapper, "ensure_connection")  # It precedes each cursor and each atomic block.
def _ensure_connection(original: Any, db: Any) -> None:
    original(db)
    _join(db)


@_wraps(BaseDatabaseWrapper, "on_commit")
def _on_commit(original: Any, db: Any, func: Callable[[], object], *args: object, **named: object) -> None:
    scope = _scope.get()
    original(db, (lambda: scope.hooks.append(func)) if scope else func, *args, **named)


@_wraps(http.client.HTTPConnection, "putrequest")  # urllib and Requests call it again for each redirect.
def _putrequest(original: Any, connection: http.client.HTTPConnection, *args: object, **named: object) -> None:
    original(connection, *args, **named)
    if (connection.host, connection.port) == (CALLS.hostname, CALLS.port):
        connection.putheader(HEADER, token() or "none")
