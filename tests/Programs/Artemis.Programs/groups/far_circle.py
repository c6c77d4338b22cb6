"""A token that goes round several nodes: far_circle.py PLACE PLACES, where the home has place 1.

Each adds one to it, over a connection that is never made again, and checks it against its own count. The home prints
the number of each round, until the file "go" is there.
"""
import os
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import count

PLACE, PLACES = int(sys.argv[1]), int(sys.argv[2])
PORT = 7000
LAPS = 20  # in a round

with ThreadPoolExecutor() as beside:  # no checkpoint is taken while a connection waits to be accepted
    called = beside.submit(socket.create_server(("", PORT)).accept)
    while (onward := socket.socket()).connect_ex((f"198.18.0.{PLACE % PLACES + 1}", PORT)):
        onward.close()
        time.sleep(0.02)
tokens = called.result()[0].makefile("r")
if PLACE == 1:
    onward.sendall(b"1\n")
for lap in count(1 if PLACE == 1 else 0):
    if not (token := tokens.readline()):
        break
    assert int(token) == lap * PLACES + PLACE - 1, f"lap {lap} brings {token}"
    if PLACE == 1 and lap % LAPS == 0:
        print(lap // LAPS, flush=True)
        if os.path.exists("go"):
            break
    time.sleep(0.002)
    onward.sendall(b"%d\n" % (int(token) + 1))
onward.close()
assert not tokens.readline()
