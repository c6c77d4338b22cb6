"""all_or_nothing.py LIBRARY ID: writes the row to orders and then to stock, each in the library's own transaction."""
import asyncio
import sys

import ccr

LIBRARY, ID = sys.argv[1:]
SIDECAR = {"host": "127.0.0.1", "user": "ccr"}


def with_psycopg(database: str) -> None:
    import psycopg
    with psycopg.connect(**SIDECAR, dbname=database) as db:
        db.execute("INSERT INTO ledger VALUES (%s)", [ID])


def with_sqlalchemy(database: str) -> None:
    import sqlalchemy
    with sqlalchemy.create_engine(f"postgresql+psycopg2://ccr@127.0.0.1/{database}").begin() as db:
        db.execute(sqlalchemy.text("INSERT INTO ledger VALUES (:id)"), {"id": ID})


async def with_asyncpg() -> None:
    import asyncpg
    for database in "orders", "stock":
        async with asyncpg.create_pool(**SIDECAR, database=database, min_size=1) as pool:
            await pool.execute("INSERT INTO ledger VALUES ($1)", ID)


if LIBRARY == "asyncpg":
    asyncio.run(ccr.arun(with_asyncpg))
else:
    ccr.run(lambda: [globals()[f"with_{LIBRARY}"](database) for database in ("orders", "stock")])
