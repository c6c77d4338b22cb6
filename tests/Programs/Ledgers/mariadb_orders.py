"""Starts MariaDB in the current directory, and keeps orders in it through its command-line client."""
import subprocess
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

DATA = Path("data").absolute()
SOCKET = DATA / "socket"

DATA.mkdir()
# Only the sizes differ from the defaults: each checkpoint reads the files that have changed.
server = subprocess.Popen([
    "/usr/sbin/mariadbd", "--no-defaults", f"--datadir={DATA}", f"--socket={SOCKET}", "--skip-grant-tables",
    "--innodb-log-file-size=4M", "--innodb-buffer-pool-size=16M",
])
while server.poll() is None and not SOCKET.exists():
    time.sleep(0.05)
client = subprocess.Popen(
    ["/usr/bin/mariadb", "--no-defaults", f"--socket={SOCKET}", "--wait", "--unbuffered", "--skip-column-names"],
    stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
)
turn = threading.Lock()


def query(statements: str) -> str:
    """Runs statements that return one row between them."""
    assert client.stdin
    assert client.stdout
    with turn:
        print(statements, file=client.stdin, flush=True)
        return str(client.stdout.readline())


class Handler(BaseHTTPRequestHandler):
    """One connection."""

    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def do_POST(self) -> None:
        order = self.path.rsplit("/", 1)[-1].encode().hex()
        self.respond(query(f"INSERT INTO orders (id) VALUES (x'{order}'); SELECT LAST_INSERT_ID();"))

    def do_GET(self) -> None:
        self.respond(query("SELECT GROUP_CONCAT(id, ' ', number) FROM orders;").replace(",", "\n"))

    def respond(self, text: str) -> None:
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())


query("CREATE DATABASE shop; USE shop; CREATE TABLE orders (number SERIAL, id TEXT) ENGINE InnoDB; SELECT 1;")
ThreadingHTTPServer(("127.0.0.1", 8080), Handler).serve_forever()
