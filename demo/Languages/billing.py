"""The service of ./ccr demo languages. POST /charges/ID joins its caller's transaction, and /notes/ID has none."""
import contextlib
import sys
from collections.abc import Iterator
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import ccr
import psycopg

Connection = psycopg.Connection[tuple[object, ...]]
pool: list[Connection] = []


@contextlib.contextmanager
def connection() -> Iterator[Connection]:
    """Transactions and ordinary work share this pool. After an error, a connection does not return to it."""
    try:
        db = pool.pop()
    except IndexError:
        db = psycopg.connect(host="127.0.0.1", dbname="accounts", autocommit=True)
    try:
        yield db
    except psycopg.Error:
        db.close()
        raise
    pool.append(db)


class Billing(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        _, kind, order = self.path.split("/")
        try:
            with ccr.serving(self.headers["ccr-transaction"]), connection() as db:
                db.execute(f"INSERT INTO {'notes' if kind == 'notes' else 'ledger'} (id) VALUES (%s)", [order])
            self.send_response_only(HTTPStatus.CREATED)
        except (psycopg.Error, ccr.TransactionError) as error:
            self.log_error("%r", error)
            self.send_response_only(HTTPStatus.INTERNAL_SERVER_ERROR)
        self.send_header("Content-Length", "0")
        self.end_headers()


class Server(ThreadingHTTPServer):
    request_queue_size = 128


with Server(("127.0.0.1", int(sys.argv[1])), Billing) as server:
    print("Billing listens.", flush=True)
    server.serve_forever()
