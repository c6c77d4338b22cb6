"""Behind a door. "hold KIND" leaves data in flight inside the group, and "look KIND" checks that all of it arrives."""
import contextlib
import os
import random
import socket
import socketserver
import sys
import threading
from collections.abc import Callable, Iterator

PORT = 80
DATA = random.Random(1).randbytes(16 << 20)
Steps = Iterator[None]


def fill(sender: socket.socket, most: int = len(DATA)) -> bytes:
    """Writes until the connection takes no more."""
    sent = 0
    sender.settimeout(0.3)
    with contextlib.suppress(TimeoutError):
        while sent < most:
            sent += sender.send(DATA[sent:min(most, sent + 50_000)])
    sender.settimeout(20)
    return DATA[:sent]


def expect(reader: socket.socket, data: bytes, *, ends: bool = False) -> None:
    reader.settimeout(20)
    with reader.makefile("rb") as stream:
        got = stream.read() if ends else stream.read(len(data))
    if got != data:
        raise ValueError(f"{len(got)} bytes arrived, and {len(data)} were sent")


def talk(one: socket.socket, other: socket.socket) -> None:
    for sender, reader in ((one, other), (other, one)):
        sender.sendall(b"more")
        expect(reader, b"more")


def pair(host: str = "127.0.0.1") -> tuple[socket.socket, socket.socket]:
    with socket.create_server((host, 0), family=socket.AF_INET6 if ":" in host else socket.AF_INET) as listener:
        return socket.create_connection(listener.getsockname()[:2]), listener.accept()[0]


def full() -> Steps:
    one, other = pair("::1")
    forth, back = fill(one), fill(other)
    yield
    expect(other, forth)
    expect(one, back)
    talk(one, other)


def large_buffers(most: int = len(DATA)) -> Steps:
    one, other = pair()
    one.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 4 << 20)
    other.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 20)
    data = fill(one, most)
    yield
    expect(other, data)
    talk(one, other)


def medium_buffers() -> Steps:
    """More than the network's limits allow, and less than the kernel would tune a send buffer to."""
    return large_buffers(1_500_000)


def half_closed() -> Steps:
    one, other = pair()
    data = fill(one)
    one.shutdown(socket.SHUT_WR)
    yield
    expect(other, data, ends=True)
    other.sendall(b"thanks")
    expect(one, b"thanks")


def closed() -> Steps:
    one, other = pair()
    data = fill(other)
    other.close()
    yield
    expect(one, data, ends=True)


def unaccepted() -> Steps:
    """Clients that are silent, have a request, have filled the connection, have shut it, and have closed it."""
    listener = socket.create_server(("", 0), family=socket.AF_INET6, dualstack_ipv6=True)
    clients = [socket.create_connection(("127.0.0.1", listener.getsockname()[1])) for _ in range(5)]
    sent = [fill(client, most) for client, most in zip(clients, (0, 100, len(DATA), 200, len(DATA)), strict=True)]
    clients[3].shutdown(socket.SHUT_WR)
    clients[4].close()
    yield
    for index, client in enumerate(clients):
        accepted = listener.accept()[0]
        expect(accepted, sent[index], ends=client in clients[3:])
        if client in clients[:3]:
            talk(client, accepted)


def full_backlog() -> Steps:
    listener = socket.create_server(("127.0.0.1", 0), backlog=1)

    def call(number: int) -> None:
        with socket.create_connection(listener.getsockname()) as client:
            client.sendall(bytes([number]))
            client.recv(1)

    callers = [threading.Thread(target=call, args=(number,)) for number in range(6)]
    for caller in callers:
        caller.start()
    callers[-1].join(0.3)
    yield
    listener.listen(len(callers))
    listener.settimeout(80)
    if sorted(listener.accept()[0].recv(1)[0] for _ in callers) != list(range(len(callers))):
        raise ValueError("a client is missing")


def unix_unaccepted() -> Steps:
    listener, client = socket.socket(socket.AF_UNIX), socket.socket(socket.AF_UNIX)
    listener.bind(f"\0{os.urandom(8).hex()}")
    listener.listen()
    client.connect(listener.getsockname())
    data = fill(client)
    yield
    accepted = listener.accept()[0]
    expect(accepted, data)
    talk(client, accepted)


def removed_directory() -> Steps:
    top = os.open(".", os.O_PATH)
    os.makedirs("release/app")
    folder = os.open("release", os.O_RDONLY)
    os.chdir("release/app")
    os.rmdir("../app")
    os.rmdir("release", dir_fd=top)
    yield
    if os.listdir(folder) or os.stat(".").st_nlink or not os.path.samestat(os.stat("../.."), os.stat(top)):
        raise ValueError("the directories are others")
    os.chdir(top)


def ended_thread() -> Steps:
    files = []
    thread = threading.Thread(target=lambda: files.append(os.open("/proc/thread-self/stat", os.O_RDONLY)))
    thread.start()
    thread.join()
    yield
    with contextlib.suppress(ProcessLookupError):
        raise ValueError(os.read(files[0], 100))


KINDS: dict[str, Callable[[], Steps]] = {kind.__name__: kind for kind in (
    full, large_buffers, medium_buffers, half_closed, closed, unaccepted, full_backlog, unix_unaccepted,
    removed_directory, ended_thread)}
held: dict[str, Steps] = {}


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        verb, word = self.rfile.readline().decode().split()
        try:
            getattr(self, verb)(word)
        except (OSError, ValueError) as error:
            self.wfile.write(f"{word}: {error!r}".encode())

    def hold(self, kind: str) -> None:
        held[kind] = KINDS[kind]()
        self.look(kind)

    def look(self, kind: str) -> None:
        next(held[kind], None)
        self.wfile.write(b"done")

    def download(self, count: str) -> None:
        """Consecutive numbers from another process, as through a proxy."""
        near, far = pair()
        if os.fork() == 0:
            for start in range(0, int(count), 10_000):
                far.sendall(b"".join(b"%07d\n" % number for number in range(start, start + 10_000)))
            os._exit(0)
        far.close()
        while block := near.recv(32_768):
            self.wfile.write(block)


with socketserver.ThreadingTCPServer(("127.0.0.1", PORT), Handler) as server:
    server.daemon_threads = True
    print("listens", file=sys.stderr, flush=True)
    server.serve_forever()
