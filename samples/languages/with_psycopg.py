"""psycopg 3 connects with the token as its user. Usage: python3 with_psycopg.py ID"""
import os
import sys

import ccr
import psycopg

PORT = os.environ.get("PGPORT", "5433")


def order(token: str) -> None:
    for database in ("orders", "stock"):
        with psycopg.connect(host="127.0.0.1", port=PORT, dbname=database, user=token) as db:
            db.execute("INSERT INTO ledger (id) VALUES (%s)", [sys.argv[1]])


if __name__ == "__main__":
    ccr.run(order)
