"""asyncpg_cases.py CASE ID: each case commits the row ID-kept in orders, and no other row."""
import asyncio
import contextlib
import os
import sys

import asyncpg
import ccr

INSERT = "INSERT INTO ledger (id) VALUES ($1)"
KEPT, UNDONE = f"{sys.argv[2]}-kept", f"{sys.argv[2]}-undone"


async def connect(**settings: str) -> asyncpg.Connection:
    return await asyncpg.connect(
        host="127.0.0.1", port=int(os.environ["PGPORT"]), database="orders", user="ccr", server_settings=settings)


async def startup_parameters() -> None:
    settings = {"search_path": "pg_catalog, public", "TimeZone": "Asia/Tokyo", "shop.motto": "it's \\ fine"}
    db = await connect(**settings)
    assert {name: await db.fetchval("SELECT current_setting($1)", name) for name in settings} == settings
    assert db.get_settings().TimeZone == "Asia/Tokyo"
    await db.execute(INSERT, KEPT)
    await db.close()


async def own_transactions() -> None:
    db = await connect()
    with contextlib.suppress(asyncpg.UniqueViolationError):
        async with db.transaction():
            await db.executemany(INSERT, [[UNDONE], [UNDONE]])
    async with db.transaction():
        await db.copy_records_to_table("ledger", records=[[KEPT]], columns=["id"])
        assert [row[0] async for row in db.cursor("SELECT generate_series(0, 199)")] == list(range(200))
    assert not db.is_in_transaction()
    await db.close()


asyncio.run(ccr.arun(globals()[sys.argv[1]]))
