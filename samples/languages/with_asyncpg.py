"""asyncpg connects with the token as its user. Usage: python3 with_asyncpg.py ID"""
import asyncio
import os
import sys

import asyncpg  # type: ignore[import]
import ccr

PORT = int(os.environ.get("PGPORT", "5433"))


async def order(token: str) -> None:
    for database in ("orders", "stock"):
        db = await asyncpg.connect(host="127.0.0.1", port=PORT, database=database, user=token)
        try:
            await db.execute("INSERT INTO ledger (id) VALUES ($1)", sys.argv[1])
        finally:
            await db.close()


if __name__ == "__main__":
    ccr.run(lambda token: asyncio.run(order(token)))  # It blocks: call it from an event loop by asyncio.to_thread.
