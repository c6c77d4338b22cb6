"""orders.py SOCKET: an application server that writes each order into PostgreSQL, through four connections."""

import http.server
import queue
import random
import socketserver
import sys

import psycopg2

POOL: "queue.Queue[psycopg2.extensions.connection]" = queue.Queue()


class Orders(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        connection = POOL.get()
        with connection, connection.cursor() as cursor:
            account = random.randint(1, 100_000)
            cursor.execute("UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = %s", (account,))
            cursor.execute("INSERT INTO pgbench_history (aid, delta, mtime) VALUES (%s, 1, now())", (account,))
        POOL.put(connection)
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok\n")


for _ in range(4):
    POOL.put(psycopg2.connect(""))
with socketserver.ThreadingUnixStreamServer(sys.argv[1], Orders) as server:
    print("ready", flush=True)
    server.serve_forever()
