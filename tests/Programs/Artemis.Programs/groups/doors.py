"""What stands behind a door in the tests. The first line of a connection says what is to be done with it."""
import hashlib
import os
import socket
import socketserver
import ssl
import sys
import urllib.error
import urllib.request

PORT, OUTWARD_PORT = 80, 81


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        verb, *words = self.rfile.readline().decode().split()
        getattr(self, verb)(*words)

    def who(self) -> None:
        self.wfile.write(f"{self.client_address[0]}\n".encode())

    def echo(self) -> None:
        while block := self.rfile.read1(50_000):
            self.wfile.write(block)

    def digest(self) -> None:
        """Shuts its own side first, and leaves what it has read in a file."""
        self.request.shutdown(socket.SHUT_WR)
        digest = hashlib.file_digest(self.rfile, "sha256").hexdigest()
        with open("digest", "w", encoding="ascii") as file:
            file.write(digest + "\n")

    def dice(self) -> None:
        """No run repeats another: each line has a new throw, and the sum of all so far."""
        total = 0
        for _ in self.rfile:
            throw = int.from_bytes(os.urandom(4))
            total += throw
            self.wfile.write(f"{throw} {total}\n".encode())

    def option(self, level: str, name: str, value: str) -> None:
        """Sets a socket option, and reads it back for each line."""
        self.request.setsockopt(int(level), int(name), int(value))
        for _ in self.rfile:
            self.wfile.write(f"{self.request.getsockopt(int(level), int(name))}\n".encode())

    def relay(self) -> None:
        with socket.create_connection(("127.0.0.1", OUTWARD_PORT)) as outward, outward.makefile("rb") as answers:
            for line in self.rfile:
                outward.sendall(line)
                self.wfile.write(answers.readline())

    def call(self, port: str) -> None:
        with socket.socket() as past:
            self.wfile.write(f"{os.strerror(past.connect_ex(('127.0.0.1', int(port))))}\n".encode())

    def name(self) -> None:
        self.wfile.write(f"{socket.gethostname()} {socket.gethostbyname(socket.gethostname())}\n".encode())

    def fetch(self, url: str) -> None:
        """Trusts the certificate in the file "trusted"."""
        try:
            context = ssl.create_default_context(cafile="trusted")
            with urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=context)).open(url) as response:
                self.wfile.write(response.read())
        except urllib.error.URLError as error:
            self.wfile.write(type(error.reason).__name__.encode())

    def end(self) -> None:
        self.wfile.write(b"bye\n")
        os._exit(3)


with socketserver.ThreadingTCPServer(("127.0.0.1", PORT), Handler) as server:
    server.daemon_threads = True
    print("listens", file=sys.stderr, flush=True)
    server.serve_forever()
