"""go_clients.py SERVER HOST PORT CLIENTS: the ledger of samples/shop/customers.py, for etcd, Prometheus and Caddy."""
import base64
import http.client
import json
import socket
import struct
import sys
import threading
import time
from collections.abc import Iterator

Connection = http.client.HTTPConnection
server, host, port, clients = sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4])
closing = threading.Event()


def note(line: str) -> None:
    sys.stdout.buffer.write(line.encode() + b"\n")
    sys.stdout.buffer.flush()


def connect() -> Connection:
    while True:
        connection = Connection(host, port, timeout=0.25)
        try:
            connection.connect()
        except OSError:
            time.sleep(0.05)
            continue
        connection.sock.settimeout(120)
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
        connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 1)
        return connection


def ask(connection: Connection, path: str, body: bytes | None = None) -> bytes:
    connection.request("GET" if body is None else "POST", path, body)
    response = connection.getresponse()
    content = response.read()
    if response.status not in (http.client.OK, http.client.NO_CONTENT):
        raise http.client.HTTPException(response.status, content)
    return content


def field(number: int, content: bytes) -> bytes:
    """A short protobuf field with a length."""
    return bytes([number << 3 | 2, len(content)]) + content


def remote_write(name: str, now_ms: int) -> bytes:
    """One sample whose value is its time, as a single Snappy literal."""
    labels = field(1, field(1, b"__name__") + field(2, b"order")) + field(1, field(1, b"id") + field(2, name.encode()))
    timestamp = bytes((now_ms >> shift & 127) | 128 for shift in range(0, 35, 7)) + bytes([now_ms >> 35])
    request = field(1, labels + field(2, b"\x09" + struct.pack("<d", now_ms) + b"\x10" + timestamp))
    return bytes([len(request), 60 << 2, len(request) - 1]) + request


def write(connection: Connection, name: str) -> str:
    if server == "etcd":
        put = b'{"key": "%s"}' % base64.b64encode(name.encode())
        return str(json.loads(ask(connection, "/v3/kv/put", put))["header"]["revision"])
    if server == "prometheus":
        now_ms = int(time.time() * 1000)
        ask(connection, "/api/v1/write", remote_write(name, now_ms))
        return str(now_ms)
    return ask(connection, "/" + name, b"").decode()


def stored(connection: Connection) -> Iterator[str]:
    if server == "etcd":
        for row in json.loads(ask(connection, "/v3/kv/range", b'{"key": "AA==", "range_end": "AA=="}'))["kvs"]:
            yield from [f"{base64.b64decode(row['key']).decode()} {row['mod_revision']}"] * int(row["version"])
    elif server == "prometheus":
        for row in json.loads(ask(connection, "/api/v1/query?query=order[1h]"))["data"]["result"]:
            yield from (f"{row['metric']['id']} {value}" for _, value in row["values"])
    else:
        for row in map(json.loads, ask(connection, "/access.log").splitlines()):
            yield f"{row['request']['uri'][1:]} {row['resp_headers']['Number'][0]}"


def load(client: int) -> None:
    connection, count = connect(), 0
    while not closing.wait(0.01):
        name, count = f"{client}-{count}", count + 1
        try:
            note(f"answered {name} {write(connection, name)} 0")
        except (OSError, http.client.HTTPException) as failed:
            note(f"unknown {name} {type(failed).__name__}")
            connection.close()
            connection = connect()


threads = [threading.Thread(target=load, args=[one], daemon=True) for one in range(clients)]
for thread in threads:
    thread.start()
sys.stdin.read()
closing.set()
for thread in threads:
    thread.join()
for entry in stored(connect()):
    note(f"kept {entry}")
