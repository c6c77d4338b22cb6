"""outcome.py OPTIONS: each run of the work prints its token, and reads "return" or "throw". The outcome comes last."""
import json
import sys

import ccr

THROWN = RuntimeError("The work has thrown.")


def work(token: str) -> str:
    print(token, flush=True)
    if input() == "throw":
        raise THROWN
    return "result"


try:
    print("committed", ccr.run(work, json.loads(sys.argv[1])))
except ccr.TransactionError as error:
    print(error.state, error.code or "-", "thrown" if error.__cause__ is THROWN else "-")
