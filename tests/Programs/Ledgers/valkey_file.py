"""valkey_file.py MIB: makes an append-only file of that size for Valkey, in the current directory. It sets one key."""
import os
import sys
from pathlib import Path

directory = Path("appendonlydir")
directory.mkdir()
(directory / "appendonly.aof.manifest").write_text("file appendonly.aof.1.incr.aof seq 1 type i\n")
with (directory / "appendonly.aof.1.incr.aof").open("wb") as file:
    for _ in range(16 * int(sys.argv[1])):
        file.write(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$65536\r\n%s\r\n" % os.urandom(65536))
