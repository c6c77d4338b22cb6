"""The service of the benchmark "languages". Usage: depot.py PORT SIDECAR_PORT STOCK"""
import sys
from functools import cached_property
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import ccr
import psycopg

UPDATE = "UPDATE account SET v = v + 1 WHERE id = %s"
PORT, SIDECAR_PORT, STOCK = sys.argv[1:]


class Depot(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    @cached_property
    def stock(self) -> "psycopg.Connection[tuple[object, ...]]":
        """The baseline's connection. It lasts as long as the caller's."""
        return psycopg.connect(STOCK, autocommit=True)

    @cached_property
    def via_sidecar(self) -> "psycopg.Connection[tuple[object, ...]]":
        """An ordinary connection, which joins each request's transaction."""
        return psycopg.connect(STOCK, port=SIDECAR_PORT, autocommit=True)

    def do_POST(self) -> None:
        row = int(self.path[1:])
        if token := self.headers["ccr-transaction"]:
            with ccr.serving(token):
                self.via_sidecar.execute(UPDATE, [row])
        else:
            self.stock.execute(UPDATE, [row])
        self.send_response_only(HTTPStatus.NO_CONTENT)
        self.end_headers()


class Server(ThreadingHTTPServer):
    request_queue_size = 128  # With the default of 5, some of 16 new clients would wait a second.


with Server(("127.0.0.1", int(PORT)), Depot) as server:
    print("ready", flush=True)
    server.serve_forever()
