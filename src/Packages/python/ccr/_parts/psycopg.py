"""psycopg 3 and its pool."""
import contextlib
from typing import Any

from ccr._link import Link
from ccr._patching import require, wraps
from ccr._scope import aresolve, ordinary, resolve

_BUSY = (1, 2, 3)  # libpq's ACTIVE, INTRANS and INERROR


def link_of(connection: Any) -> Link:
    return Link.of(connection, _is_busy)


def _is_busy(connection: Any) -> bool:
    status = connection.pgconn.transaction_status
    return status in _BUSY or status == 0 and bool(connection.pgconn.pipeline_status)


def patch(psycopg: Any) -> None:
    """All that a connection sends passes through its method "wait", which runs under the connection's lock."""
    require(psycopg.BaseConnection, "_exec_command", "_rollback_gen")

    @wraps(psycopg.Connection, "wait")
    def wait(original: Any, connection: Any, *args: Any, **named: Any) -> Any:
        link = link_of(connection)
        if not link.is_in(scope := link.wanted()):
            if link.is_stranded:
                original(connection, connection._rollback_gen())
            with link.moving(scope) as statement:
                original(connection, connection._exec_command(statement.encode()))
        return original(connection, *args, **named)

    @wraps(psycopg.AsyncConnection, "wait")
    async def await_(original: Any, connection: Any, *args: Any, **named: Any) -> Any:
        link = link_of(connection)
        if not link.is_in(scope := await link.awanted()):
            if link.is_stranded:
                await original(connection, connection._rollback_gen())
            with link.moving(scope) as statement:
                await original(connection, connection._exec_command(statement.encode()))
        return await original(connection, *args, **named)

    # These end what has begun. They must neither join, nor wait for an outcome.
    @wraps(psycopg.Connection, "commit", "rollback")
    def end(original: Any, connection: Any) -> Any:
        with ordinary():
            return original(connection)

    @wraps(psycopg.AsyncConnection, "commit", "rollback")
    async def aend(original: Any, connection: Any) -> Any:
        with ordinary():
            return await original(connection)


def leave(connection: Any) -> None:
    if link_of(connection).can_leave:
        with contextlib.suppress(Exception):  # The connection's next use tries again.
            connection.rollback()  # An idle connection sends only the statement that leaves.


async def aleave(connection: Any) -> None:
    if link_of(connection).can_leave:
        with contextlib.suppress(Exception):
            await connection.rollback()


def patch_pool(pools: Any) -> None:
    """Late work waits before it takes a connection. A pool's own statements and workers are ordinary."""

    @wraps(pools.ConnectionPool, "getconn")
    def getconn(original: Any, *args: Any, **named: Any) -> Any:
        resolve()
        with ordinary():
            return original(*args, **named)

    @wraps(pools.AsyncConnectionPool, "getconn")
    async def agetconn(original: Any, *args: Any, **named: Any) -> Any:
        await aresolve()
        with ordinary():
            return await original(*args, **named)

    @wraps(pools.ConnectionPool, "putconn")
    def putconn(original: Any, pool: Any, conn: Any) -> None:
        with ordinary():
            try:
                leave(conn)
            finally:
                original(pool, conn)

    @wraps(pools.AsyncConnectionPool, "putconn")
    async def aputconn(original: Any, pool: Any, conn: Any) -> None:
        with ordinary():
            try:
                await aleave(conn)
            finally:
                await original(pool, conn)

    @wraps(pools.AsyncConnectionPool, "open")
    async def aopen(original: Any, *args: Any, **named: Any) -> Any:
        with ordinary():
            return await original(*args, **named)

    def start(original: Any, *args: Any, **named: Any) -> None:
        with ordinary():
            original(*args, **named)

    wraps(pools.ConnectionPool, "__init__", "open")(start)
    wraps(pools.AsyncConnectionPool, "__init__")(start)
