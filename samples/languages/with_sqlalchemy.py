"""SQLAlchemy keeps its engines. They have no pool, and connect with the current token.

Usage: python3 with_sqlalchemy.py ID
"""
import os
import sys
from contextvars import ContextVar

import ccr
import psycopg2  # type: ignore[import]
from sqlalchemy import Column, Text, create_engine, engine, orm, pool  # type: ignore[import]

PORT = os.environ.get("PGPORT", "5433")
current_token: ContextVar[str] = ContextVar("token")


def engine_of(database: str) -> engine.Engine:
    return create_engine(
        "postgresql+psycopg2://",
        poolclass=pool.NullPool,
        creator=lambda: psycopg2.connect(host="127.0.0.1", port=PORT, dbname=database, user=current_token.get()),
    )


orders, stock = engine_of("orders"), engine_of("stock")


class Entry(orm.declarative_base()):  # type: ignore[misc]
    __tablename__ = "ledger"
    id = Column(Text, primary_key=True)


def order(token: str) -> None:
    current_token.set(token)
    for database in (orders, stock):
        with orm.Session(database) as session, session.begin():
            session.add(Entry(id=sys.argv[1]))


if __name__ == "__main__":
    ccr.run(order)
