"""A service with psycopg 3. POST /charges/ID books a charge.

Usage, after pip has installed Ccr's wheel: PGUSER=shop python3 billing.py [PORT]
"""
import os
import sys
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import unquote

import ccr
import psycopg

PORT = os.environ.get("PGPORT", "5433")


def charge(order: str) -> None:
    with psycopg.connect(host="127.0.0.1", port=PORT, dbname="accounts") as db:
        db.execute("INSERT INTO ledger (id) VALUES (%s)", [order])


class Billing(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        folder, _, order = self.path.rpartition("/")
        self.send_response(self.book(unquote(order)) if folder == "/charges" else HTTPStatus.NOT_FOUND)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def book(self, order: str) -> HTTPStatus:
        try:
            with ccr.serving(self.headers["ccr-transaction"], self.headers["ccr-transaction-id"]):
                ccr.run(lambda: charge(order))  # It is a part of the caller's transaction, if there is one.
        except Exception as error:
            self.log_error("%r", error)
            is_repeated = isinstance(error.__cause__ or error, psycopg.errors.UniqueViolation)
            return HTTPStatus.CONFLICT if is_repeated else HTTPStatus.INTERNAL_SERVER_ERROR
        return HTTPStatus.CREATED


if __name__ == "__main__":
    with ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1]) if sys.argv[1:] else 8000), Billing) as server:
        print(f"Billing listens on port {server.server_port}.", flush=True)
        server.serve_forever()
