"""SQLAlchemy's pools and sessions. Its statements join in the driver."""
import importlib
import sys
from typing import Any

from ccr._hooks import Hook
from ccr._parts import asyncpg, psycopg, psycopg2
from ccr._patching import require, wraps
from ccr._scope import active, aresolve, current, ordinary, resolve


def patch_engine(sqlalchemy: Any) -> None:
    require(sqlalchemy.util, "await_only")

    @wraps(sqlalchemy.engine.Engine, "raw_connection")
    def check_out(original: Any, engine: Any, *args: Any, **named: Any) -> Any:
        """Late work waits before it takes a connection. The pool's test and a connection's setup are ordinary."""
        if current.get() and engine.dialect.name == "postgresql":
            if engine.dialect.is_async:
                sqlalchemy.util.await_only(aresolve())
            resolve()
        with ordinary():
            return original(engine, *args, **named)

    @wraps(sqlalchemy.engine.Connection, "close")
    def check_in(original: Any, connection: Any) -> None:
        try:
            if current.get() and not connection.closed and not connection.invalidated:
                leave(connection.dialect, connection.connection.driver_connection)
        finally:
            original(connection)

    def leave(dialect: Any, connection: Any) -> None:
        match dialect.driver, dialect.is_async:
            case "psycopg2", _:
                psycopg2.leave(connection)
            case "psycopg", False:
                psycopg.leave(connection)
            case "psycopg", True:
                sqlalchemy.util.await_only(psycopg.aleave(connection))
            case "asyncpg", _:
                sqlalchemy.util.await_only(asyncpg.aleave(connection))


def patch_sessions(orm: Any) -> None:
    """A session's commit is not final. Without a repair, a retry would begin with the failed attempt's objects."""
    listen = importlib.import_module("sqlalchemy.event").listen

    def note(session: Any, *_: Any) -> "_Repair | None":
        if (scope := active()) is None or not scope.is_caller:
            return None
        if session not in scope.repairs:
            with ordinary():
                scope.repairs[session] = Hook(_Repair(orm, session))
        repair = scope.repairs[session].function
        assert isinstance(repair, _Repair)
        return repair

    def note_flush(session: Any, _: Any) -> None:
        if repair := note(session):
            repair.note_flush()

    @wraps(orm.Session, "close")
    def close(original: Any, session: Any) -> None:
        original(session)
        if repair := note(session):
            repair.is_closed = True

    for event in "after_transaction_create", "after_begin", "after_attach":
        listen(orm.Session, event, note)
    listen(orm.Session, "after_flush", note_flush)


class _Repair:
    """Leaves a session, and the objects that it has written, as its own rollback does."""

    def __init__(self, orm: Any, session: Any) -> None:
        self._orm, self._session = orm, session
        self.is_closed = False
        self._inserted: dict[Any, tuple[Any, dict[str, Any]]] = {}
        self._changed: dict[Any, Any] = {}

    def note_flush(self) -> None:
        state_of = self._orm.attributes.instance_state
        for record in self._session.new:  # The session's commit may expire these values.
            state = state_of(record)
            values = {name: value for name, value in state.dict.items() if name in state.mapper.attrs}
            self._inserted.setdefault(state, (record, values))
        self._changed |= {state_of(record): record for record in [*self._session.dirty, *self._session.deleted]}

    def __call__(self) -> object:
        extension = sys.modules.get("sqlalchemy.ext.asyncio")
        if extension and (session := extension.async_session(self._session)):
            return session.run_sync(lambda _: self._repair())
        self._repair()
        return None

    def _repair(self) -> None:
        self._session.rollback()
        for state, (record, values) in self._inserted.items():
            self._orm.make_transient(record)
            state.dict.update(values)
        with self._orm.Session() as scratch:  # Only a session can expire an object.
            for state, record in self._changed.items():
                if state not in self._inserted and (state.detached or state.was_deleted):
                    self._expire_detached(state, record, scratch)
        self._session.expire_all()

    def _expire_detached(self, state: Any, record: Any, scratch: Any) -> None:
        was_deleted = state.was_deleted
        if was_deleted:
            key = dict(zip(state.mapper.primary_key, state.identity, strict=True))
            self._orm.make_transient(record)
            state.dict.update({state.mapper.get_property_by_column(column).key: key[column] for column in key})
            self._orm.make_transient_to_detached(record)
        scratch.add(record)
        scratch.expire(record)
        scratch.expunge_all()
        if was_deleted and not self.is_closed:
            self._session.add(record)
