"""The application of PackageTests."""
import asyncio
import contextlib
import json
import os
import socketserver
import sys
from datetime import datetime, timedelta
from urllib.parse import parse_qsl
from wsgiref.simple_server import WSGIServer, make_server

import asyncpg
import ccr.wsgi
import psycopg
import psycopg2
import sqlalchemy.orm
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

ADDRESS = "postgresql://ccr@127.0.0.1/orders"
FOR_ORM = ADDRESS.replace("://", "+psycopg://")


def say(line):
    sys.stderr.write(f"{line}\n")


def finish(id):
    if id.endswith("undone"):
        raise RuntimeError("The work has failed.")


def order(via, id, text):
    db = {
        "psycopg": lambda: psycopg.connect(ADDRESS, row_factory=psycopg.rows.dict_row),
        "psycopg2": lambda: psycopg2.connect(ADDRESS),
        "sqlalchemy": lambda: sqlalchemy.orm.Session(sqlalchemy.create_engine(FOR_ORM)),
    }[via]()
    with contextlib.closing(db):
        ccr.compensated(db, "app/refunds", {"id": id, "text": text}, lambda key: say(f"charged {id} {key}"))
        ccr.send(db, "app/receipts", text, key=id, not_before=datetime.now() + timedelta(seconds=3))
        ccr.send(db, "app/receipts", text)
        db.commit()
    finish(id)


async def aorder(via, id, text):
    async def charge(key):
        say(f"charged {id} {key}")

    db = (await asyncpg.connect(ADDRESS) if via == "asyncpg"
          else await psycopg.AsyncConnection.connect(ADDRESS) if via == "async-psycopg"
          else AsyncSession(create_async_engine(FOR_ORM, poolclass=sqlalchemy.NullPool)))
    await ccr.acompensated(db, "app/refunds", {"id": id, "text": text}, charge)
    await ccr.asend(db, "app/receipts", text, key=id, not_before=datetime.now() + timedelta(seconds=3))
    await ccr.asend(db, "app/receipts", text)
    if via != "asyncpg":
        await db.commit()
    await db.close()
    finish(id)


def respond(environ):
    query = dict(parse_qsl(environ["QUERY_STRING"]))
    body = environ["wsgi.input"].read(int(environ.get("CONTENT_LENGTH") or 0)).decode()
    if environ["PATH_INFO"] == "/refunds":
        say(f"refunded {json.loads(body or '{}').get('id')} {environ['HTTP_CCR_MESSAGE']}")
    elif environ["PATH_INFO"] == "/receipts":
        with psycopg.connect(ADDRESS) as db:
            db.execute("INSERT INTO receipts VALUES (%s, now())", [body])
    elif query["via"].startswith("async"):
        asyncio.run(ccr.arun(lambda: aorder(**query)))
    else:
        ccr.run(lambda: order(**query))


def application(environ, start_response):
    try:
        respond(environ)
        state = "committed"
    except ccr.TransactionError as error:
        state = error.state
    start_response("200 OK", [])
    return [state.encode()]


class Server(socketserver.ThreadingMixIn, WSGIServer):
    """The handlers of messages run beside an order."""


make_server("127.0.0.1", int(os.environ["PORT"]), ccr.wsgi.Middleware(application), Server).serve_forever()
