"""Makes an ASGI application a service."""
import asyncio
from collections.abc import Awaitable, Callable, MutableMapping
from typing import Any

from ccr._serving import HEADER, NO_TOKEN, aserving, is_token, token_of, while_open

Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]


class Middleware:
    """Wrap the whole application in it: app = ccr.asgi.Middleware(app)"""

    def __init__(self, app: Callable[[Any, Any, Any], Awaitable[None]]) -> None:
        self.app = app

    async def __call__(self, scope: Message, receive: Receive, send: Send) -> None:
        token = token_of(lambda name: _header(scope, name))
        if token is None:
            async with aserving(None, None):
                await self.app(scope, receive, send)
        elif is_token(token):
            await self._serve(token, scope, receive, send)
        else:
            await send({"type": "http.response.start", "status": 400, "headers": []})
            await send({"type": "http.response.body", "body": NO_TOKEN.encode()})

    async def _serve(self, token: str, scope: Message, receive: Receive, send: Send) -> None:
        """The response waits until the application has returned, because FastAPI's dependencies commit after it."""
        held: list[Message] = []

        async def hold(message: Message) -> None:
            if message["type"] == "http.response.start":
                message = {**message, "headers": [*message.get("headers", ()), (HEADER.encode(), b"joined")]}
            held.append(while_open(message) if message.get("more_body") else message)

        try:
            async with aserving(token, _header(scope, f"{HEADER}-id")) as settled:
                await self.app(scope, receive, hold)
        except BaseException:
            if held and held[0].get("status", 0) < 500:
                held.clear()  # The work is not complete, so the server must respond with its own 500.
            raise
        finally:
            for message in held:
                await send(message)
        if settled and held:
            await asyncio.wrap_future(settled)  # A server that stops waits for this call, and so for the hooks.


def _header(scope: Message, name: str) -> str | None:
    headers = scope["headers"] if scope["type"] == "http" else ()
    return next((value.decode("latin-1") for key, value in headers if key.lower() == name.encode()), None)
