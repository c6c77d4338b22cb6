"""The application of FrameworkTest, in FastAPI. SQLAlchemy has asyncpg for orders, and psycopg for stock."""
import asyncio
import contextlib
import os
import sys
from typing import Annotated

import ccr.asgi
import httpx
import uvicorn
from fastapi import BackgroundTasks, Depends, FastAPI, Response
from fastapi.responses import PlainTextResponse, RedirectResponse, StreamingResponse
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column


def sessions(driver, database, port=os.environ["PGPORT"]):
    address = f"postgresql+{driver}://ccr@127.0.0.1:{port}/{database}"
    return async_sessionmaker(create_async_engine(address, pool_size=3, max_overflow=0, pool_pre_ping=True))


orders, stock = sessions("asyncpg", "orders"), sessions("psycopg", "stock")
direct = sessions("asyncpg", "orders", os.environ["DIRECT_PORT"])
api, client = FastAPI(), httpx.AsyncClient(base_url=f"{ccr.CALLS}/billing/", follow_redirects=True, timeout=60)
ccr.on_ended(lambda outcome: sys.stderr.write(f"ended {outcome}\n"))


class Base(DeclarativeBase):
    pass


class Entry(Base):
    __tablename__ = "ledger"
    id: Mapped[str] = mapped_column(primary_key=True)


async def insert(database, id):
    async with database.begin() as session:
        session.add(Entry(id=id))


async def execute(*statements, **parameters):
    async with orders.begin() as session:
        for statement in statements:
            await session.execute(text(statement), parameters)


async def write(id):
    await insert(orders, id)
    await insert(stock, id)


async def hook(id):
    await insert(stock, f"{id}-hook")
    sys.stderr.write(f"committed {id}\n")


async def hooked(id):
    await insert(orders, f"{id}-own")
    if ccr.token():
        ccr.after_commit(lambda: hook(id))
    else:
        await hook(id)


async def undone(id):
    with contextlib.suppress(ValueError):
        async with orders.begin() as session:
            session.add(Entry(id=f"{id}-undone"))
            await session.flush()
            await fail(id)


async def fail(_):
    raise ValueError("The work has failed.")


async def call(method, path):
    (await client.request(method, path)).raise_for_status()


STEPS = {
    "write": write,
    "hooked": hooked,
    "undone": undone,
    "fail": fail,
    "strict": lambda id: execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", "SELECT write_level(:id)", id=id),
    "conflict": lambda _: execute("SELECT conflict()"),
    "call": lambda id: call("POST", f"charges/{id}"),
    "careless": lambda _: client.post("careless"),
    "direct": lambda id: insert(direct, id),
    "away": lambda id: call("GET", f"away/{id}"),
}


@api.middleware("http")
async def early(request, call_next):
    return RedirectResponse("/early/", 302) if request.url.path == "/early" else await call_next(request)


@api.post("/work")
async def work(id: str, do: str, status: int):
    for step in do.split(","):
        await STEPS[step](id)
    return Response(status_code=status)


@api.post("/run", response_class=PlainTextResponse)
async def run(id: str, do: str):
    await insert(orders, f"{id}-before")
    try:
        await ccr.arun(lambda: work(id, do, 200))
        return "committed"
    except ccr.TransactionError as error:
        return error.state
    finally:
        await insert(orders, f"{id}-after")


@api.post("/stream")
async def stream(id: str, do: str):
    return StreamingResponse((await work(id, do, 200)).body for _ in range(1))


@api.post("/endless")
async def endless(id: str):
    async def ticks():
        try:
            while True:
                yield await asyncio.sleep(0.05, b"tick")
        finally:
            sys.stderr.write(f"stopped {id}\n")

    sys.stderr.write(f"started {id}\n")
    return StreamingResponse(ticks())


async def open_session():
    async with orders() as session:
        yield session


async def unit_of_work():
    async with orders.begin() as session:
        yield session


@api.post("/unit")
async def unit(id: str, session: Annotated[AsyncSession, Depends(unit_of_work)], tasks: BackgroundTasks):
    """The dependency commits after the response, and after the tasks."""
    async def add():
        session.add(Entry(id=f"{id}-task"))

    session.add(Entry(id=id))
    tasks.add_task(add)
    tasks.add_task(hook, id)


@api.post("/refresh")
async def refresh(id: str, session: Annotated[AsyncSession, Depends(open_session)]):
    """The session's second BEGIN is open at the response."""
    session.add(entry := Entry(id=id))
    await session.commit()
    await session.refresh(entry)


uvicorn.run(ccr.asgi.Middleware(api), port=int(os.environ["PORT"]), log_level="warning")
