"""Gives the token to each request for the sidecar's port for calls, and to no other, also after a redirect."""
import os
from typing import Any
from urllib.parse import urlsplit

from ccr._patching import wraps
from ccr._scope import Scope, aresolve, resolve
from ccr._serving import HEADER

CALLS = os.environ.get("CCR_CALLS", "http://127.0.0.1:3500")
_ADDRESS = (urlsplit(CALLS).hostname, urlsplit(CALLS).port)


def _value(scope: Scope | None) -> str:
    return scope.token if scope else "none"


def patch_http_client(client: Any) -> None:
    """urllib, urllib3 and Requests send through this class. A header that the program has set stays."""

    @wraps(client.HTTPConnection, "putrequest")
    def putrequest(original: Any, connection: Any, *args: Any, **named: Any) -> Any:
        connection.ccr_header = _value(resolve()) if (connection.host, connection.port) == _ADDRESS else None
        return original(connection, *args, **named)

    @wraps(client.HTTPConnection, "putheader")
    def putheader(original: Any, connection: Any, header: Any, *values: Any) -> Any:
        if os.fsdecode(header).lower() == HEADER:
            connection.ccr_header = None
        return original(connection, header, *values)

    @wraps(client.HTTPConnection, "endheaders")
    def endheaders(original: Any, connection: Any, *args: Any, **named: Any) -> Any:
        if value := getattr(connection, "ccr_header", None):
            connection.putheader(HEADER, value)
        return original(connection, *args, **named)


def patch_httpx(httpx: Any) -> None:
    """The header is removed afterwards, because httpx copies a request's headers for a redirect."""

    def needs_header(request: Any) -> bool:
        return (request.url.host, request.url.port) == _ADDRESS and HEADER not in request.headers

    @wraps(httpx.HTTPTransport, "handle_request")
    def handle(original: Any, transport: Any, request: Any) -> Any:
        if not needs_header(request):
            return original(transport, request)
        request.headers[HEADER] = _value(resolve())
        try:
            return original(transport, request)
        finally:
            del request.headers[HEADER]

    @wraps(httpx.AsyncHTTPTransport, "handle_async_request")
    async def ahandle(original: Any, transport: Any, request: Any) -> Any:
        if not needs_header(request):
            return await original(transport, request)
        request.headers[HEADER] = _value(await aresolve())
        try:
            return await original(transport, request)
        finally:
            del request.headers[HEADER]
