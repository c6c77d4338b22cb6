"""Makes a Django application a service. Put "ccr.django.middleware" first in MIDDLEWARE."""
import importlib
from collections.abc import AsyncIterator, Callable
from typing import Any

from ccr._serving import HEADER, NO_TOKEN, aserving, is_token, serving, token_of, while_open

_http = importlib.import_module("django.http")
_sync = importlib.import_module("asgiref.sync")


def middleware(get_response: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Serves WSGI and ASGI. It reads a stream to its end, because the stream's queries belong to the transaction."""

    def handle(request: Any) -> Any:
        if (token := token_of(request.headers.get)) is not None and not is_token(token):
            return _http.HttpResponseBadRequest(NO_TOKEN)
        with serving(token, request.headers.get(f"{HEADER}-id")):
            response = get_response(request)
            if token is None:
                return response
            if response.streaming:
                response.streaming_content = _read(response)
        response[HEADER] = "joined"
        return response

    async def ahandle(request: Any) -> Any:
        if (token := token_of(request.headers.get)) is not None and not is_token(token):
            return _http.HttpResponseBadRequest(NO_TOKEN)
        async with aserving(token, request.headers.get(f"{HEADER}-id")):
            response = await get_response(request)
            if token is None:
                return response
            if getattr(response, "is_async", False):
                response.streaming_content = _replay([while_open(chunk) async for chunk in response])
            elif response.streaming:
                response.streaming_content = await _sync.sync_to_async(_read)(response)
        response[HEADER] = "joined"
        return response

    return ahandle if _sync.iscoroutinefunction(get_response) else handle


vars(middleware).update(sync_capable=True, async_capable=True)


def _read(response: Any) -> list[bytes]:
    return [while_open(chunk) for chunk in response]


async def _replay(chunks: list[bytes]) -> AsyncIterator[bytes]:
    for chunk in chunks:
        yield chunk
