"""psycopg_cases.py CASE ID: each case commits the row ID-kept in orders, and no other row."""
import os
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager

import ccr
import psycopg

INSERT = "INSERT INTO ledger (id) VALUES (%s)"
KEPT, UNDONE = f"{sys.argv[2]}-kept", f"{sys.argv[2]}-undone"


def connect(autocommit: bool = False) -> psycopg.Connection:
    return psycopg.connect(host="127.0.0.1", port=os.environ["PGPORT"], dbname="orders", user="ccr",
                           autocommit=autocommit)


@contextmanager
def raises(*kinds: type[Exception]) -> Iterator[None]:
    try:
        yield
    except kinds:
        return
    raise AssertionError(f"None of {kinds} was raised.")


def pipeline() -> None:
    with connect() as db, db.pipeline():
        db.cursor().executemany(INSERT, [[f"{UNDONE}-{n}"] for n in range(500)])
        db.rollback()
        squares = [db.execute("SELECT %s::int ^ 2", [n]) for n in range(20)]
        with db.transaction():
            db.execute(INSERT, [KEPT])
        db.commit()
        assert [cursor.fetchone() for cursor in squares] == [(n * n,) for n in range(20)]


def failed_pipeline() -> None:
    with connect() as db:
        with raises(psycopg.errors.UniqueViolation):
            db.cursor().executemany(INSERT, [[UNDONE], [UNDONE], [f"{UNDONE}-skipped"]])
        db.rollback()
        db.execute(INSERT, [KEPT])


def copy() -> None:
    with connect() as db:
        with raises(ZeroDivisionError, psycopg.errors.QueryCanceled):  # Versions differ in which they raise.
            with db.cursor().copy("COPY ledger (id) FROM STDIN") as rows:
                rows.write_row([UNDONE])
                raise ZeroDivisionError
        db.rollback()
        with db.cursor().copy("COPY ledger (id) FROM STDIN (FORMAT BINARY)") as rows:
            rows.write_row([KEPT])
        with db.cursor().copy("COPY (SELECT repeat('x', 1000) FROM generate_series(1, 3000)) TO STDOUT") as rows:
            assert sum(len(block) for block in rows) == 3000 * 1001


def cancel() -> None:
    with connect() as db:
        db.add_notice_handler(lambda _: threading.Thread(target=db.cancel).start())
        db.execute(INSERT, [UNDONE])
        with raises(psycopg.errors.QueryCanceled):
            db.execute("DO $$ BEGIN RAISE NOTICE 'sleeping'; PERFORM pg_sleep(20); END $$")
        db.rollback()
        db.execute(INSERT, [KEPT])


def notices() -> None:
    seen: list[tuple[str | None, str | None]] = []
    with connect() as db:
        db.add_notice_handler(lambda notice: seen.append((notice.severity, notice.message_primary)))
        db.execute("DO $$ BEGIN RAISE NOTICE 'one'; RAISE WARNING 'zwölf'; END $$")
        db.execute(INSERT, [KEPT])
    assert seen == [("NOTICE", "one"), ("WARNING", "zwölf")], seen


def prepared_statements() -> None:
    """Each connection gives its first statement the same name."""
    for n in range(3):
        with connect(autocommit=True) as db:
            for _ in range(2):
                assert db.execute(f"SELECT {n} + %s", [10], prepare=True).fetchone() == (n + 10,)
    with connect() as db:
        db.execute(INSERT, [KEPT], prepare=True)


def nested_transactions() -> None:
    with connect(autocommit=True) as db:
        with db.transaction():
            db.execute(INSERT, [KEPT])
            with raises(psycopg.errors.UniqueViolation), db.transaction():
                db.execute(INSERT, [UNDONE])
                db.execute(INSERT, [KEPT])
        with db.transaction():
            with db.transaction():
                db.execute(INSERT, [UNDONE])
            raise psycopg.Rollback
        assert db.info.transaction_status == psycopg.pq.TransactionStatus.IDLE


ccr.run(globals()[sys.argv[1]])
