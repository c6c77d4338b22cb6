"""Takes orders. POST /orders/ID gives each the next number, however often it comes; GET /orders lists them."""
import argparse
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Memory:
    """Orders that only the process has."""

    def __init__(self) -> None:
        self.ids: list[str] = []

    def add(self, order: str) -> int:
        self.ids.append(order)
        return len(self.ids)

    def all(self) -> list[tuple[int, str]]:
        return list(enumerate(self.ids, start=1))


class Database:
    """Orders in PostgreSQL, each committed before it is answered."""

    def __init__(self) -> None:
        import psycopg2  # Debian's python3-psycopg2

        connection = psycopg2.connect("")
        connection.autocommit = True
        self.cursor = connection.cursor()

    def add(self, order: str) -> int:
        self.cursor.execute("INSERT INTO orders (id) VALUES (%s) RETURNING number", [order])
        return int(self.cursor.fetchone()[0])

    def all(self) -> list[tuple[int, str]]:
        self.cursor.execute("SELECT number, id FROM orders")
        return list(self.cursor.fetchall())


class Handler(BaseHTTPRequestHandler):
    """One connection."""

    protocol_version = "HTTP/1.1"
    wbufsize = -1  # head and body leave together
    orders: Memory | Database
    turn = threading.Lock()

    def do_POST(self) -> None:
        with self.turn:
            number = self.orders.add(self.path.rsplit("/", 1)[-1])
        self.answer(f"{number}\n")

    def do_GET(self) -> None:
        with self.turn:
            rows = self.orders.all()
        self.answer("".join(f"{order} {number}\n" for number, order in rows))

    def answer(self, text: str) -> None:
        self.send_response(200)
        self.send_header("Content-Length", str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        """The web server in front keeps the log."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("port", type=int)
    parser.add_argument("--database", action="store_true", help="keep orders in PostgreSQL, not in memory")
    parser.add_argument("--then", metavar="COMMAND", help="run this once the port is open")
    asked = parser.parse_args()
    Handler.orders = Database() if asked.database else Memory()
    ThreadingHTTPServer.request_queue_size = 128
    server = ThreadingHTTPServer(("127.0.0.1", asked.port), Handler)
    if asked.then:
        subprocess.run(asked.then, shell=True, check=True)
    server.serve_forever()


if __name__ == "__main__":
    main()
