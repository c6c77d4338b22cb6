"""sqlite_service.py read|insert MIB PORT: each request opens a database of that size and reads, or inserts a row."""
import contextlib
import http.server
import sqlite3
import sys

PATH = "shop.db"


def main(mode: str, mebibytes: int, port: int) -> None:
    database = sqlite3.connect(PATH, isolation_level=None)
    database.executescript("create table orders (id); insert into orders values (0); create table old (data)")
    database.executemany("insert into old values (randomblob(1 << 20))", [()] * mebibytes)
    if mode == "read":
        database.close()

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        wbufsize = -1

        def do_POST(self) -> None:  # noqa: N802
            if mode == "read":
                with contextlib.closing(sqlite3.connect(PATH)) as own:
                    own.execute("select id from orders").fetchone()
            else:
                database.execute("insert into orders values (1)")
            self.send_response(200)
            self.send_header("Content-Length", "3")
            self.end_headers()
            self.wfile.write(b"ok\n")

        def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
            pass

    # With a second thread, each checkpoint would read the whole database.
    http.server.HTTPServer(("127.0.0.1", port), Handler).serve_forever()


main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]))
