"""A shop in two parts: far_shop.py home answers as samples/shop/app.py does, far_shop.py part keeps the orders.

Both count, over one connection that is never made again, and the part has each order in a file of the folder "stock"
too. Whoever finds that they have not gone back together ends.
"""
import os
import socket
import sys
import time
from http.server import ThreadingHTTPServer
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent.parent / "shop"))
from app import Handler, Memory

PART = ("198.18.0.2", 7000)
KEPT = Path("stock/orders")


def fail(why: str) -> None:
    print(why, file=sys.stderr, flush=True)
    os._exit(1)


class FarOrders(Memory):
    """Orders that the part has to number alike."""

    def __init__(self) -> None:
        super().__init__()
        while (connection := socket.socket()).connect_ex(PART):
            connection.close()
            time.sleep(0.02)
        self.part = connection.makefile("rw")

    def add(self, order: str) -> int:
        print(order, file=self.part, flush=True)
        number, told = super().add(order), self.part.readline()
        if told != f"{number}\n":
            fail(f"the home has {number} orders, and the part says {told!r}")
        return number


def keep() -> None:
    home = socket.create_server(PART).accept()[0]
    for number, order in enumerate(home.makefile("r"), start=1):
        with KEPT.open("a") as kept:
            kept.write(order)
        if len(KEPT.read_text().splitlines()) != number:
            fail(f"the part has {number} orders, and its file has not")
        home.sendall(b"%d\n" % number)


if sys.argv[1] == "part":
    KEPT.parent.mkdir(exist_ok=True)
    keep()
else:
    Handler.orders = FarOrders()
    ThreadingHTTPServer(("127.0.0.1", 8080), Handler).serve_forever()
