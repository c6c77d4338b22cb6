"""What Ccr changes in each library. Connections join in their driver, so every pool and ORM on it is covered."""
from typing import Any

from ccr._parts import asyncpg, calls, django, executors, psycopg, psycopg2, sqlalchemy, starlette, threads
from ccr._patching import when_imported

_OTHER_DRIVERS = ["adbc_driver_postgresql", "aiopg", "pg8000", "pgdb", "psqlpy", "psycopg2cffi", "pg._pg"]


def install() -> None:
    when_imported({name: _refuse for name in _OTHER_DRIVERS} | {
        "asyncpg": asyncpg.patch,
        "concurrent.futures.thread": executors.patch,
        "django.db.backends.base.base": django.patch_connections,
        "django.tasks.base": django.patch_tasks,
        "http.client": calls.patch_http_client,
        "httpx": calls.patch_httpx,
        "psycopg": psycopg.patch,
        "psycopg2": psycopg2.patch,
        "psycopg2.pool": psycopg2.patch_pool,
        "psycopg_pool": psycopg.patch_pool,
        "sqlalchemy": sqlalchemy.patch_engine,
        "sqlalchemy.orm": sqlalchemy.patch_sessions,
        "starlette.background": starlette.patch,
        "threading": threads.patch,
    })


def _refuse(driver: Any) -> None:
    """A library that only looks for an optional driver expects this kind of error."""
    raise ImportError(f"Ccr cannot join the PostgreSQL driver {driver.__name__}, so its work would commit outside "
                      "each transaction. Use psycopg, psycopg2 or asyncpg.", name=driver.__name__)
