"""Which transaction a driver's connection is in. Each driver asks before each of its statements."""
import contextlib
import weakref
from collections.abc import Callable, Iterator
from typing import Any

from ccr._scope import Scope, aresolve, current, resolve

_UNKNOWN_PARAMETER = "42704"


class Link:
    """It is kept on the driver's connection, so it stays true whichever pool or framework has that connection."""

    def __init__(self, connection: object, is_busy: Callable[[Any], bool]) -> None:
        self.scope: Scope | None = None
        self._is_certain = True
        self._connection, self._is_busy = weakref.ref(connection), is_busy

    @staticmethod
    def of(connection: object, is_busy: Callable[[Any], bool]) -> "Link":
        """The function tells whether the connection is inside BEGIN, or in the middle of a command."""
        link: Link = vars(connection).get("_ccr") or vars(connection).setdefault("_ccr", Link(connection, is_busy))
        return link

    @property
    def is_busy(self) -> bool:
        return (connection := self._connection()) is not None and self._is_busy(connection)

    @property
    def can_leave(self) -> bool:
        return (self.scope is not None or not self._is_certain) and not self.is_busy

    def wanted(self) -> Scope | None:
        """The scope of the next statement. The driver's own transaction ends in the scope in which it began."""
        return self.scope if self._continues() else self._unless_busy(resolve())

    async def awanted(self) -> Scope | None:
        return self.scope if self._continues() else self._unless_busy(await aresolve())

    def is_in(self, scope: Scope | None) -> bool:
        return self.scope is scope and (self._is_certain or self.is_busy)

    @property
    def is_stranded(self) -> bool:
        """The work of a failed attempt has not ended its BEGIN. The sidecar has rolled that back."""
        return self.scope is not None and self.scope.has_failed and self.is_busy

    @contextlib.contextmanager
    def moving(self, scope: Scope | None) -> Iterator[str]:
        """The block sends the statement that it gets. After an error, the connection's next use tries again."""
        if self.is_busy:
            raise RuntimeError(
                "A connection cannot join a transaction of Ccr inside a transaction of its own. Commit or roll back "
                "before ccr.run, and before another request uses the connection.")
        self.scope, self._is_certain = None, False
        try:
            yield f"SET ccr_transaction = '{scope.token if scope else ''}'"
        except Exception as error:
            if _UNKNOWN_PARAMETER in (getattr(error, "sqlstate", None), getattr(error, "pgcode", None)):
                self._is_certain = True
                error.add_note("This connection bypasses ccr-sidecar. Give it the sidecar's host and port.")
            raise
        self.scope, self._is_certain = scope, True
        if scope:
            scope.connections.append(lambda: self.scope is scope and self.is_busy)

    def _continues(self) -> bool:
        return self.scope is current.get() and (self.scope is None or self.is_busy)

    def _unless_busy(self, scope: Scope | None) -> Scope | None:
        return self.scope if scope is None and self.is_busy else scope
