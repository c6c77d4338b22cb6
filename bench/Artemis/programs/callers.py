"""callers.py HOST PORT CLIENTS SECONDS: each client orders again as soon as it has its response.

Prints the median and the 99th percentile of the response time in microseconds, and the responses a second.
"""
import selectors
import socket
import sys
import time

REQUEST = b"POST /orders/one HTTP/1.1\r\nHost: shop\r\n\r\n"
TIMEOUT_S = 60


def main(host: str, port: int, clients: int, seconds: float) -> None:
    selector = selectors.DefaultSelector()
    connections = [socket.create_connection((host, port), TIMEOUT_S) for _ in range(clients)]
    sent_at = [0.0] * clients
    received = [b""] * clients
    times: list[float] = []
    began = time.perf_counter()
    for number, connection in enumerate(connections):
        selector.register(connection, selectors.EVENT_READ, number)
        sent_at[number] = time.perf_counter()
        connection.sendall(REQUEST)
    while selector.get_map():
        for key, _ in selector.select(TIMEOUT_S) or sys.exit("No response."):
            number = key.data
            received[number] += connections[number].recv(4096) or sys.exit("The connection was closed.")
            if received[number].partition(b"\r\n\r\n")[2].endswith(b"\n"):
                now = time.perf_counter()
                times.append(now - sent_at[number])
                sent_at[number], received[number] = now, b""
                if now - began < seconds:
                    connections[number].sendall(REQUEST)
                else:
                    selector.unregister(key.fileobj)
    rate = len(times) / (time.perf_counter() - began)
    times.sort()
    print(round(times[len(times) // 2] * 1e6), round(times[len(times) * 99 // 100] * 1e6), round(rate, 1))


main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), float(sys.argv[4]))
