"""Keeps each order in all the stores that the command line names. It responds only if they agree."""
import signal
import socket
import sqlite3
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.request import urlopen

children: list[subprocess.Popen[bytes]] = []
turn = threading.Lock()


def start(port: int, *command: str) -> socket.socket:
    children.append(subprocess.Popen(command, stdout=subprocess.DEVNULL))
    while True:
        try:
            return socket.create_connection(("127.0.0.1", port))
        except ConnectionRefusedError:
            time.sleep(0.05)


class Sqlite:
    """Reads through a new connection each time, which must recognize the file of the one that writes."""

    def __init__(self, path: str, mode: str, *, stays_open: bool = True) -> None:
        self.path = path
        self.kept = self.connect() if stays_open else None
        self.write(f"PRAGMA journal_mode = {mode}")
        self.write("CREATE TABLE IF NOT EXISTS orders (id)")

    def connect(self) -> sqlite3.Connection:
        return sqlite3.connect(self.path, check_same_thread=False, isolation_level=None)

    def write(self, statement: str, *values: str) -> None:
        with closing(self.connect()) as other:
            (self.kept or other).execute(statement, values).fetchall()

    def add(self, order: str) -> int:
        self.write("INSERT INTO orders VALUES (?)", order)
        return len(self.all())

    def all(self) -> list[str]:
        with closing(self.connect()) as reader:
            return [row[0] for row in reader.execute("SELECT id FROM orders ORDER BY rowid")]


class Redis:
    """Rewrites its append-only file often, which forks, renames files, and removes open ones."""

    def __init__(self) -> None:
        self.stream = start(6379, "redis-server", "--bind", "127.0.0.1", "--appendonly", "yes").makefile("rw")
        while self.call("LLEN orders").startswith("LOADING"):
            time.sleep(0.05)

    def call(self, command: str) -> str:
        print(command, file=self.stream, flush=True)
        return self.stream.readline()[1:]

    def add(self, order: str) -> int:
        number = int(self.call(f"RPUSH orders {order}"))
        if number % 8 == 0:
            self.call("BGREWRITEAOF")
        return number

    def all(self) -> list[str]:
        return [self.stream.readline().strip() for _ in range(2 * int(self.call("LRANGE orders 0 -1")))][1::2]


class Node:
    """See stored_orders.js."""

    def __init__(self) -> None:
        start(8000, "node", str(Path(__file__).with_suffix(".js"))).close()

    def add(self, order: str) -> int:
        with urlopen(f"http://127.0.0.1:8000/{order}", b"") as response:
            return int(response.read())

    def all(self) -> list[str]:
        with urlopen("http://127.0.0.1:8000/") as response:
            return str(response.read(), "ascii").split()


class Handler(BaseHTTPRequestHandler):
    """One connection."""

    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def do_POST(self) -> None:
        with turn:
            self.respond([str(store.add(self.path.rsplit("/", 1)[-1])) for store in stores])

    def do_GET(self) -> None:
        with turn:
            self.respond(["".join(f"{order} {n}\n" for n, order in enumerate(store.all(), 1)) for store in stores])

    def respond(self, texts: list[str]) -> None:
        assert len(set(texts)) == 1, texts
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(texts[0])))
        self.end_headers()
        self.wfile.write(texts[0].encode())


KINDS: dict[str, Callable[[], Sqlite | Redis | Node]] = {
    "sqlite": lambda: Sqlite("journal.db", "DELETE"),
    "sqlite-wal": lambda: Sqlite("wal.db", "WAL"),
    "outside": lambda: Sqlite("/var/lib/ccr-artemis/outside.db", "DELETE", stays_open=False),
    "redis": Redis,
    "node": Node,
}
stores = [KINDS[name]() for name in sys.argv[1:]]
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
try:
    ThreadingHTTPServer(("127.0.0.1", 8080), Handler).serve_forever()
finally:
    for child in children:
        child.terminate()
        child.wait()
