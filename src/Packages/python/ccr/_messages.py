"""Messages and compensated calls. Values are written into the SQL in hexadecimal, so it suits every library."""
import asyncio
import contextlib
import importlib
import json
from collections.abc import Awaitable, Callable
from datetime import datetime
from typing import Any, TypeVar

from ccr._control import Channel
from ccr._run import _finished
from ccr._scope import token
from ccr._threads import in_thread

T = TypeVar("T")


def send(db: Any, destination: str, body: object, *, key: str | None = None, not_before: datetime | None = None) -> str:
    """Sends a message if the connection's transaction commits, and returns its ID.

    db is a connection of psycopg, psycopg2 or Django, or a Session or Connection of SQLAlchemy. A body that is no str
    becomes JSON.
    """
    return _select(db, _sending(destination, body, key, not_before))


async def asend(db: Any, destination: str, body: object, *, key: str | None = None,
                not_before: datetime | None = None) -> str:
    """As send, on a connection of asyncpg, or an asynchronous one of psycopg or SQLAlchemy."""
    return await _aselect(db, _sending(destination, body, key, not_before))


def compensated(db: Any, destination: str, body: object, call: Callable[[str], T]) -> T:
    """Makes a call that a rollback cannot undo. The message is delivered unless the call returns and its work commits.

    The call gets a new key for the provider. The message has that key in the header ccr-message.
    """
    own, text = _require_token(), _text(body)
    key = _select(db, "SELECT ccr.begin_call()")
    _store(own, key, destination, text)
    result = _finished(call(key))
    _select(db, f"SELECT ccr.end_call({_literal(key)})")
    return result


async def acompensated(db: Any, destination: str, body: object, call: Callable[[str], Awaitable[T]]) -> T:
    """As compensated, for an asynchronous connection and call."""
    own, text = _require_token(), _text(body)
    key = await _aselect(db, "SELECT ccr.begin_call()")
    await asyncio.wrap_future(in_thread(lambda: _store(own, key, destination, text)))
    result = _finished(await call(key), may_be_awaitable=True)
    await _aselect(db, f"SELECT ccr.end_call({_literal(key)})")
    return result


def _require_token() -> str:
    if own := token():
        return own
    raise RuntimeError("A compensated call needs a transaction. Make it in ccr.run, or in a request with a token.")


def _store(own: str, key: str, destination: str, text: str) -> None:
    fields = {"version": 1, "compensate": own, "key": key, "destination": destination, "bytes": len(text.encode())}
    with contextlib.closing(Channel()) as channel:
        channel.say(f"{json.dumps(fields)}\n{text}")
        reply = channel.read()
    if not reply or reply.state != "stored":
        raise RuntimeError(reply.error if reply else "The call was not made. The sidecar does not answer.")


def _text(body: object) -> str:
    return body if isinstance(body, str) else json.dumps(body)


def _literal(text: object) -> str:
    return "NULL" if text is None else f"convert_from(decode('{str(text).encode().hex()}', 'hex'), 'UTF8')"


def _sending(destination: str, body: object, key: str | None, not_before: datetime | None) -> str:
    values = ", ".join(map(_literal, (destination, _text(body), key)))
    return f"SELECT ccr.send({values}, CAST({_literal(not_before and not_before.astimezone())} AS timestamptz))"


def _select(db: Any, sql: str) -> str:
    if hasattr(db, "scalar"):
        return str(_finished(db.scalar(importlib.import_module("sqlalchemy").text(sql))))
    with db.cursor() as cursor:
        cursor.execute(sql)
        return _first(cursor.fetchone())


async def _aselect(db: Any, sql: str) -> str:
    if hasattr(db, "scalar"):
        return str(await db.scalar(importlib.import_module("sqlalchemy").text(sql)))
    if hasattr(db, "fetchval"):
        return str(await db.fetchval(sql))
    return _first(await (await db.execute(sql)).fetchone())


def _first(row: Any) -> str:
    return str(next(iter(row.values() if isinstance(row, dict) else row)))
