"""flush.py DIRECTORY BYTES ROUNDS: median microseconds of a write and an fdatasync in an allocated file."""
import os
import statistics
import sys
import tempfile
import time


def write(descriptor: int, content: bytes, number: int) -> float:
    began = time.perf_counter()
    os.pwrite(descriptor, content, number * len(content))
    os.fdatasync(descriptor)
    return time.perf_counter() - began


with tempfile.TemporaryFile(dir=sys.argv[1]) as file:
    data, rounds = os.urandom(int(sys.argv[2])), int(sys.argv[3])
    times = [write(file.fileno(), data, turn % rounds) for turn in range(2 * rounds)]
print(statistics.median(times[rounds:]) * 1e6)
