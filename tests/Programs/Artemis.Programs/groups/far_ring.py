"""A ring of numbered tokens through two nodes: far_ring.py home, and far_ring.py part.

The home sends them as fast as the windows allow; the part passes them on through a second connection. Both check
each number. After each round the home asks the part over a new connection and by UDP, and prints the round's number,
until the file "go" is there.
"""
import os
import socket
import sys
import threading
from array import array
from collections.abc import Iterator
from itertools import count

HOME, PART = "198.18.0.1", "198.18.0.2"
RING, ASKED = 7000, 7001
TOKENS = 8192  # of 8 bytes, in a batch
BATCHES = 32  # in a round


def batch(number: int) -> bytes:
    return array("Q", range(number * TOKENS, (number + 1) * TOKENS)).tobytes()


def checked(connection: socket.socket) -> Iterator[bytes]:
    stream = connection.makefile("rb")
    for number in count():
        got = stream.read(8 * TOKENS)
        if not got:
            return
        assert got == batch(number), f"batch {number} is another one"
        yield got


def send(out: socket.socket) -> None:
    for number in count():
        if number % BATCHES == 0 and os.path.exists("go"):
            return out.close()
        out.sendall(batch(number))


def ask(word: bytes, datagrams: socket.socket) -> None:
    with socket.create_connection((PART, ASKED)) as once:
        once.sendall(word)
        once.shutdown(socket.SHUT_WR)
        assert once.makefile("rb").read() == word
    while True:  # a link that is lost loses datagrams
        datagrams.sendto(word, (PART, ASKED))
        try:
            while datagrams.recv(64) != word:
                pass
            return
        except TimeoutError:
            pass


def home() -> None:
    listener = socket.create_server((HOME, RING))
    datagrams = socket.socket(type=socket.SOCK_DGRAM)
    datagrams.settimeout(0.5)
    back = listener.accept()[0]
    threading.Thread(target=send, args=(socket.create_connection((PART, RING)),), daemon=True).start()
    for done, _ in enumerate(checked(back), 1):
        if done % BATCHES == 0:
            ask(b"%d" % done, datagrams)
            print(done // BATCHES, flush=True)
    back.close()


def answer(listener: socket.socket) -> None:
    for done in count(BATCHES, BATCHES):
        with listener.accept()[0] as once:
            assert once.makefile("rb").read() == b"%d" % done
            once.sendall(b"%d" % done)


def echo(datagrams: socket.socket) -> None:
    while True:
        datagrams.sendto(*datagrams.recvfrom(64))


def part() -> None:
    listener = socket.create_server(("", RING), family=socket.AF_INET6, dualstack_ipv6=True) \
        if socket.has_dualstack_ipv6() else socket.create_server(("", RING))
    datagrams = socket.socket(type=socket.SOCK_DGRAM)
    datagrams.bind(("", ASKED))
    threading.Thread(target=echo, args=(datagrams,), daemon=True).start()
    threading.Thread(target=answer, args=(socket.create_server(("", ASKED)),), daemon=True).start()
    while (back := socket.socket()).connect_ex((HOME, RING)):
        back.close()
    for got in checked(listener.accept()[0]):
        back.sendall(got)
    back.shutdown(socket.SHUT_WR)
    assert back.recv(1) == b""


{"home": home, "part": part}[sys.argv[1]]()
