"""A request to a service."""
import asyncio
import contextlib
import re
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import Future
from typing import TypeVar

from ccr._control import Channel, Reply, TransactionError, lost
from ccr._scope import Scope, current, ordinary
from ccr._threads import in_thread, promise, running_loop

T = TypeVar("T")
HEADER = "ccr-transaction"
NO_TOKEN = f"The header {HEADER} is not a token."


def token_of(header: Callable[[str], str | None]) -> str | None:
    """The token of a request with these headers. A message without one gets an empty token, which is refused."""
    token = header(HEADER)
    return "" if token is None and header("ccr-message") is not None else token


def is_token(value: str) -> bool:
    """A token becomes part of SQL, so it has no other characters than these."""
    return bool(re.fullmatch(r"[A-Za-z0-9_-]+", value))


@contextlib.contextmanager
def serving(token: str | None, id: str | None = None) -> Iterator[None]:
    """Runs the block in the transaction of a request, for a server that has no middleware here.

    The arguments are the headers ccr-transaction and ccr-transaction-id. Without a token, the block is ordinary work.
    """
    if _is_new(token):
        assert token
        request = _Request(token, id)
        with request.scope.working():
            _require_watch(request.first_reply.result())
            yield
    else:
        with _without_stale_scope():
            yield


@contextlib.asynccontextmanager
async def aserving(token: str | None, id: str | None) -> AsyncIterator[Future[None] | None]:
    """As serving. The future is done after the request's hooks."""
    if _is_new(token):
        assert token
        request = _Request(token, id)
        with request.scope.working():
            _require_watch(await asyncio.wrap_future(request.first_reply))
            yield request.settled
    else:
        with _without_stale_scope():
            yield None


def while_open(chunk: T) -> T:
    """A held stream does not notice that its client has gone. An endless one ends with its transaction."""
    if (scope := current.get()) and scope.outcome.done():
        raise TransactionError(Reply("failed", scope.id, error="The transaction has ended before the response."))
    return chunk


def _is_new(token: str | None) -> bool:
    """An outer middleware may serve the request already."""
    if token is not None and not is_token(token):
        raise ValueError(NO_TOKEN)
    return token is not None and token != getattr(current.get(), "token", None)


def _without_stale_scope() -> contextlib.AbstractContextManager[None]:
    """A server may start a request with the context variables of an earlier one on the same connection."""
    return ordinary() if (scope := current.get()) and scope.work_ended.is_set() else contextlib.nullcontext()


def _require_watch(reply: Reply) -> None:
    if reply.state != "watching":
        raise TransactionError(reply)


class _Request:
    """Each request asks for its outcome, because nothing shows whether a task has inherited its scope."""

    def __init__(self, token: str, id: str | None) -> None:
        self.scope = Scope(token, id, running_loop(), is_caller=False)
        self.first_reply: Future[Reply] = promise()
        self.settled = in_thread(self._watch)

    def _watch(self) -> None:
        reply = lost(self.scope.id, may_have_committed=False)
        with contextlib.ExitStack() as cleanup:
            try:
                channel = cleanup.enter_context(contextlib.closing(Channel()))
                reply = channel.begin({"watch": self.scope.token}) or reply
            finally:
                self.first_reply.set_result(reply)
            if reply.state != "watching":
                return
            reply = channel.read() or lost(self.scope.id, may_have_committed=True)
        self.scope.settle(reply.outcome)
