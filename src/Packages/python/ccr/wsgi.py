"""Makes a WSGI application a service."""
from collections.abc import Callable, Iterable
from typing import Any
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from ccr._serving import HEADER, NO_TOKEN, is_token, serving, token_of, while_open


class Middleware:
    """Wrap the whole application in it: app.wsgi_app = ccr.wsgi.Middleware(app.wsgi_app)"""

    def __init__(self, app: WSGIApplication) -> None:
        self.app = app

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        token = token_of(lambda name: environ.get(f"HTTP_{name.upper().replace('-', '_')}"))
        if token is None:
            return self.app(environ, start_response)
        if not is_token(token):
            start_response("400 Bad Request", [("Content-Type", "text/plain")])
            return [NO_TOKEN.encode()]
        chunks: list[bytes] = []

        def start(status: str, headers: list[tuple[str, str]], exc_info: Any = None) -> Callable[[bytes], object]:
            if exc_info and chunks:
                raise exc_info[1]  # The application believes that a part of its response is sent (PEP 3333).
            start_response(status, [*headers, (HEADER, "joined")], exc_info)
            return chunks.append

        with serving(token, environ.get("HTTP_CCR_TRANSACTION_ID")):
            body = self.app(environ, start)
            try:
                chunks.extend(map(while_open, body))  # The queries of a stream belong to the transaction too.
            finally:
                if hasattr(body, "close"):
                    body.close()
        return chunks
