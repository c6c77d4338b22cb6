"""asyncpg and its pool."""
import contextlib
from typing import Any

from ccr._link import Link
from ccr._patching import require, wraps
from ccr._scope import aresolve, ordinary

_COMMANDS = ("query", "prepare", "bind", "bind_execute", "bind_execute_many", "execute", "copy_in", "copy_out")


def _link_of(protocol: Any) -> Link:
    return Link.of(protocol, lambda one: bool(one.is_connected() and one.is_in_transaction()))


def patch(asyncpg: Any) -> None:
    """Connections, prepared statements and cursors all send through the protocol's object."""
    require(asyncpg.protocol.Protocol, "is_connected", "is_in_transaction", *_COMMANDS)
    require(asyncpg.Connection, "_protocol", "_top_xact")
    require(asyncpg.transaction.Transaction, "_connection")
    asyncpg.protocol.Protocol.ccr_plain_query = asyncpg.protocol.Protocol.query

    @wraps(asyncpg.protocol.Protocol, *_COMMANDS)
    async def send(original: Any, protocol: Any, *args: Any, **named: Any) -> Any:
        await _move(protocol)
        return await original(protocol, *args, **named)

    @wraps(asyncpg.transaction.Transaction, "start")
    async def start(original: Any, transaction: Any) -> None:
        """asyncpg expects that BEGIN succeeds. After a refused one, it would begin each transaction with SAVEPOINT."""
        try:
            await original(transaction)
        except Exception:
            if (connection := transaction._connection)._top_xact is transaction and not connection.is_in_transaction():
                connection._top_xact = None
            raise

    @wraps(asyncpg.Pool, "_acquire")
    async def acquire(original: Any, *args: Any, **named: Any) -> Any:
        await aresolve()
        with ordinary():
            return await original(*args, **named)

    # The pool's reset is ordinary work, so the connection leaves before it.
    @wraps(asyncpg.Pool, "release")
    async def release(original: Any, *args: Any, **named: Any) -> Any:
        with ordinary():
            return await original(*args, **named)


async def aleave(connection: Any) -> None:
    if _link_of(connection._protocol).can_leave:
        with ordinary(), contextlib.suppress(Exception):  # After an error, the next use tries again.
            await _move(connection._protocol)


async def _move(protocol: Any) -> None:
    link = _link_of(protocol)
    if not link.is_in(scope := await link.awanted()):
        with link.moving(scope) as statement:
            await protocol.ccr_plain_query(statement, None)
