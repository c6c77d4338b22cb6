"""Connections between two nodes in each state that lasts: far_states.py home, and far_states.py part.

Each says "ready" when all are so, waits for the file "go", checks what comes of each, and says "well". Until the file
"let-go" is there, the part holds what no checkpoint can keep.
"""
import errno
import os
import select
import socket
import sys
import time

HOME, PART, NOBODY = "198.18.0.1", "198.18.0.7", "198.18.0.9"
PORT = 7000
STREAM = bytes(range(251)) * 100_000


def wait_for(name: str) -> None:
    while not os.path.exists(name):
        time.sleep(0.02)


def rest_of(connection: socket.socket) -> bytes:
    return connection.makefile("rb").read()


def datagram_socket() -> socket.socket:
    datagrams = socket.socket(type=socket.SOCK_DGRAM)
    datagrams.bind(("", PORT))
    return datagrams


def fill(connection: socket.socket) -> int:
    sent = 0
    connection.setblocking(False)
    while select.select([], [connection], [], 0.2)[1]:
        sent += connection.send(STREAM[sent:sent + 65536])
    connection.setblocking(True)
    return sent


def home() -> None:
    datagrams = datagram_socket()
    listener = socket.create_server(("", PORT))
    full, full_and_shut, half, gone = (listener.accept()[0] for _ in range(4))
    sent = fill(full)
    size = fill(full_and_shut)
    full_and_shut.shutdown(socket.SHUT_WR)
    half.sendall(b"question")
    half.shutdown(socket.SHUT_WR)
    gone.sendall(b"last words")
    gone.close()
    for word in (b"one", b"two", b"three"):
        datagrams.sendto(word, (PART, PORT))
    calling = socket.socket()
    calling.setblocking(False)
    calling.connect_ex((NOBODY, PORT))
    print("ready", flush=True)
    wait_for("go")
    full.sendall(STREAM[sent:])
    full.close()
    assert rest_of(full_and_shut) == b"%d" % size
    assert rest_of(half) == b"answer"
    assert calling.connect_ex((NOBODY, PORT)) == errno.EALREADY
    print("well", flush=True)


def part() -> None:
    datagrams = datagram_socket()
    while (full := socket.socket()).connect_ex((HOME, PORT)):
        full.close()
    full_and_shut, half, gone = (socket.create_connection((HOME, PORT)) for _ in range(3))
    with open("/proc/self/ns/uts"):
        print("holds", flush=True)
        wait_for("let-go")
    print("ready", flush=True)
    wait_for("go")
    assert rest_of(full) == STREAM
    got = rest_of(full_and_shut)
    assert got == STREAM[:len(got)]
    full_and_shut.sendall(b"%d" % len(got))
    assert rest_of(gone) == b"last words" and gone.getpeername() == (HOME, PORT)
    assert rest_of(half) == b"question"
    half.sendall(b"answer")
    assert [datagrams.recvfrom(9) for _ in range(3)] == [(word, (HOME, PORT)) for word in (b"one", b"two", b"three")]
    assert not select.select([datagrams], [], [], 0)[0]
    print("well", flush=True)


{"home": home, "part": part}[sys.argv[1]]()
