"""outcome.py OPTIONS RUNS [async]: each attempt prints its token, and reads "return" or "throw".

Each run prints its outcome, and then waits for a line.
"""
import asyncio
import json
import sys

import ccr

THROWN = RuntimeError("The work has thrown.")
OPTIONS = {name.replace("Ms", "_ms"): value for name, value in json.loads(sys.argv[1]).items()}


def work() -> str:
    print(ccr.token(), flush=True)
    if input() == "throw":
        raise THROWN
    return "result"


async def async_work() -> str:
    return work()


def run() -> str:
    return asyncio.run(ccr.arun(async_work, **OPTIONS)) if sys.argv[3:] else ccr.run(work, **OPTIONS)


for _ in range(int(sys.argv[2])):
    try:
        print("committed", run(), flush=True)
    except ccr.TransactionError as error:
        print(error.state, error.code or "-", "thrown" if error.__cause__ is THROWN else "-", flush=True)
    input()
