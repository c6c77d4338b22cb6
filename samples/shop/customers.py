"""Orders from a shop until standard input ends, and keeps the ledger on standard output.

  answered ID NUMBER MS   the shop has acknowledged this order, MS after it was sent
  unknown ID WHY          the connection broke: the order may have been taken, or not
  kept ID NUMBER          at the end: what the shop has
"""
import http.client
import itertools
import socket
import sys
import threading
import time

PATIENCE_S = 120  # a customer waits: whoever goes on has to answer him, or to reset his connection
AGAIN_S = 0.01

host, port, customers = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
probe_s = int(sys.argv[4]) if len(sys.argv) > 4 else 0  # of TCP keep-alive, as browsers have it; 0: none
closing = threading.Event()


def note(line: str) -> None:
    sys.stdout.buffer.write(line.encode() + b"\n")
    sys.stdout.buffer.flush()


def connect() -> http.client.HTTPConnection:
    while True:
        connection = http.client.HTTPConnection(host, port, timeout=0.25)
        try:
            connection.connect()
            connection.sock.settimeout(PATIENCE_S)
            if probe_s:
                connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
                connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, probe_s)
                connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, probe_s)
            return connection
        except OSError:
            time.sleep(AGAIN_S)


def ask(connection: http.client.HTTPConnection, method: str, path: str) -> str:
    connection.request(method, path)
    answer = connection.getresponse()
    text = answer.read().decode()
    if answer.status != http.client.OK:
        raise http.client.HTTPException(answer.status)
    return text


def order(customer: int) -> None:
    connection = connect()
    for count in itertools.takewhile(lambda _: not closing.is_set(), itertools.count()):
        name, began = f"{customer}-{count}", time.monotonic()
        try:
            number = int(ask(connection, "POST", f"/orders/{name}"))
            note(f"answered {name} {number} {(time.monotonic() - began) * 1000:.1f}")
            time.sleep(AGAIN_S)
        except (OSError, http.client.HTTPException) as failed:
            note(f"unknown {name} {type(failed).__name__}")
            connection.close()
            connection = connect()


threads = [threading.Thread(target=order, args=[one], daemon=True) for one in range(customers)]
for thread in threads:
    thread.start()
sys.stdin.read()
closing.set()
for thread in threads:
    thread.join()
for row in ask(connect(), "GET", "/orders").splitlines():
    note(f"kept {row}")
