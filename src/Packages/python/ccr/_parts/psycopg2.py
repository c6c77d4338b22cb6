"""psycopg2 and its pools. Its classes are written in C, so each connection and each cursor gets a subclass."""
import contextlib
import functools
import gc
import threading
from collections.abc import Iterator
from typing import Any

from ccr._link import Link
from ccr._patching import around, require, wraps
from ccr._scope import active, current, resolve

_BUSY = (1, 2, 3)  # libpq's ACTIVE, INTRANS and INERROR
_STATEMENTS = ("execute", "executemany", "callproc", "copy_from", "copy_to", "copy_expert")
_FETCHES = ("fetchone", "fetchmany", "fetchall", "scroll", "__next__")
# The driver may send SET for each of these.
_SETUP = ("reset", "set_client_encoding", "set_isolation_level", "set_session")
_PROPERTIES = ("autocommit", "deferrable", "isolation_level", "readonly")


def patch(psycopg2: Any) -> None:
    connection, cursor = psycopg2.extensions.connection, psycopg2.extensions.cursor
    require(connection, "cursor", "lobject", "get_transaction_status")
    require(cursor, *_STATEMENTS, *_FETCHES)
    if any(issubclass(type(one), connection) and not one.closed for one in gc.get_objects()):
        raise RuntimeError("Ccr cannot join a connection of psycopg2 that was opened before it. Import ccr earlier: "
                           "in Django, at the top of the settings.")
    joining = _joining_connection(connection, cursor)

    @functools.cache
    def subclass(factory: Any) -> Any:
        """Ccr's class comes last, where it sees the cursor_factory that the program's class has chosen."""
        return factory if issubclass(_a_class(factory), joining) else type(factory.__name__, (factory, joining), {})

    @wraps(psycopg2, "_connect")
    def connect(original: Any, dsn: str, connection_factory: Any = None, **named: Any) -> Any:
        factory = joining if connection_factory in (None, connection) else subclass(connection_factory)
        return original(dsn, connection_factory=factory, **named)


def patch_pool(pools: Any) -> None:
    for pool in pools.SimpleConnectionPool, pools.ThreadedConnectionPool:
        @wraps(pool, "getconn")
        def getconn(original: Any, *args: Any, **named: Any) -> Any:
            resolve()
            return original(*args, **named)

        @wraps(pool, "putconn")
        def putconn(original: Any, pool: Any, conn: Any = None, *args: Any, **named: Any) -> None:
            leave(conn)
            original(pool, conn, *args, **named)


def leave(connection: Any) -> None:
    with contextlib.suppress(Exception), connection.ccr_lock:  # After an error, the next use tries again.
        if connection.ccr_link.can_leave:
            connection.ccr_move(None)


def _a_class(factory: Any) -> type:
    if not isinstance(factory, type):
        raise TypeError(f"Ccr cannot join what {factory!r} makes. Give psycopg2 a class as the factory.")
    return factory


def _joining_connection(base: Any, plain_cursor: Any) -> type:
    class connection(base):  # type: ignore[misc]
        def __init__(self, *args: Any, **named: Any) -> None:
            self.ccr_link = Link.of(self, lambda one: not one.closed and one.get_transaction_status() in _BUSY)
            self.ccr_lock, self.ccr_is_entered = threading.RLock(), False
            super().__init__(*args, **named)

        def __enter__(self) -> Any:
            entered, self.ccr_is_entered = super().__enter__(), True
            return entered

        def __exit__(self, *error: Any) -> Any:
            self.ccr_is_entered = False
            return super().__exit__(*error)

        def __setattr__(self, name: str, value: Any) -> None:
            if name in _PROPERTIES:
                _leave_other_scope(self)
            super().__setattr__(name, value)

        def cursor(self, name: Any = None, cursor_factory: Any = None, *args: Any, **named: Any) -> Any:
            factory = _joining_cursor(cursor_factory or self.cursor_factory or plain_cursor, name is not None)
            return super().cursor(name, factory, *args, **named)

        def lobject(self, *args: Any, **named: Any) -> Any:
            return _joined(self, functools.partial(super().lobject, *args, **named))

        def ccr_move(self, scope: Any) -> None:
            if self.ccr_link.is_stranded:
                self.rollback()
            with self.ccr_link.moving(scope) as statement, _autocommitting(self, base), plain_cursor(self) as plain:
                plain.execute(statement)

    @wraps(connection, *_SETUP)
    def set_up(original: Any, one: Any, *args: Any, **named: Any) -> Any:
        _leave_other_scope(one)
        return original(one, *args, **named)

    return connection


def _leave_other_scope(connection: Any) -> None:
    if connection.ccr_link.scope is not current.get():
        leave(connection)


@contextlib.contextmanager
def _autocommitting(connection: Any, base: Any) -> Iterator[None]:
    """The driver would send BEGIN first: without autocommit, and in a "with" block even with it."""
    had_autocommit = connection.autocommit
    if connection.ccr_is_entered:
        base.__exit__(connection, None, None, None)
    if not had_autocommit:
        base.autocommit.__set__(connection, True)
    try:
        yield
    finally:
        if not connection.closed and not had_autocommit:
            base.autocommit.__set__(connection, False)
        if not connection.closed and connection.ccr_is_entered:
            base.__enter__(connection)


@functools.cache
def _joining_cursor(factory: Any, is_named: bool) -> type:
    def send(original: Any, cursor: Any, *args: Any, **named: Any) -> Any:
        return _joined(cursor.connection, functools.partial(original, cursor, *args, **named))

    names = _STATEMENTS + _FETCHES + ("close",) if is_named else _STATEMENTS
    return type(_a_class(factory).__name__, (factory,), {name: around(getattr(factory, name), send) for name in names})


def _joined(connection: Any, send: Any) -> Any:
    """Threads may share a connection, so no other statement may come between the join and this one."""
    if connection.async_ and active():
        raise RuntimeError("Ccr cannot join an asynchronous connection of psycopg2. Use psycopg or asyncpg.")
    connection.ccr_link.wanted()  # Late work waits here, without the lock.
    with connection.ccr_lock:
        if not connection.ccr_link.is_in(scope := connection.ccr_link.wanted()):
            connection.ccr_move(scope)
        return send()
