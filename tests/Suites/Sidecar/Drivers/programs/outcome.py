"""outcome.py OPTIONS RUNS: each attempt prints its token, and reads "return" or "throw".

Each run prints its outcome, and then waits for a line.
"""
import json
import sys

import ccr

THROWN = RuntimeError("The work has thrown.")


def work(token: str) -> str:
    print(token, flush=True)
    if input() == "throw":
        raise THROWN
    return "result"


for _ in range(int(sys.argv[2])):
    try:
        print("committed", ccr.run(work, json.loads(sys.argv[1])), flush=True)
    except ccr.TransactionError as error:
        print(error.state, error.code or "-", "thrown" if error.__cause__ is THROWN else "-", flush=True)
    input()
