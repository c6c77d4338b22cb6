"""What the cases of the Python package share. Each case commits the row ID-kept in orders, and no other row."""
import asyncio
import contextlib
import inspect
import sys

import ccr

CASE, ID = sys.argv[1:]
KEPT, UNDONE = f"{ID}-kept", f"{ID}-undone"
ADDRESS = "postgresql://ccr@127.0.0.1/orders"
INSERT = "INSERT INTO ledger VALUES (%s)"
CONFLICT = "DO $$ BEGIN RAISE SQLSTATE '40001'; END $$"


class Refusal(Exception):
    """The work gives up."""


@contextlib.contextmanager
def raises(kind, cause=None, saying=""):
    try:
        yield
    except kind as error:
        if cause and not isinstance(error.__cause__, cause) or saying not in f"{error} {error.__cause__}":
            raise
    else:
        raise AssertionError(f"No {kind} was raised.")


def roll_back(work):
    def failing():
        work()
        raise Refusal

    with raises(ccr.TransactionError, Refusal):
        ccr.run(failing)


async def aroll_back(work):
    async def failing():
        await work()
        raise Refusal

    with raises(ccr.TransactionError, Refusal):
        await ccr.arun(failing)


def main(cases):
    if inspect.iscoroutine(result := cases[CASE]()):
        asyncio.run(result)
