"""Django's connections get the token as their USER, and close afterwards. Usage: python3 with_django.py ID"""
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import ccr
import django  # type: ignore[import]
from django.conf import settings  # type: ignore[import]
from django.db import connections, models  # type: ignore[import]

SIDECAR = {"HOST": "127.0.0.1", "PORT": os.environ.get("PGPORT", "5433")}
ORDINARY = {"ENGINE": "django.db.backends.postgresql"}  # Your own settings. Each NAME is a name in Ccr:Databases.
settings.configure(DATABASES={"default": ORDINARY | {"NAME": "orders"}, "stock": ORDINARY | {"NAME": "stock"}})
django.setup()


class Entry(models.Model):  # type: ignore[misc]
    id = models.TextField(primary_key=True)

    class Meta:
        app_label = "shop"
        db_table = "ledger"


@contextmanager
def joined(token: str) -> Iterator[None]:
    """This thread's queries belong to the token's transaction. In a service, wrap each request in it."""
    before = [(connection, connection.settings_dict) for connection in connections.all()]
    if any(one.connection and (one.in_atomic_block or not one.autocommit) for one, _ in before):
        raise RuntimeError("A connection is in a transaction of its own. Put joined() outside atomic().")
    connections.close_all()  # An open connection ignores new settings, and would commit on its own.
    for connection, ordinary in before:  # Threads share the settings, so each connection gets a copy.
        connection.settings_dict = ordinary | SIDECAR | {"USER": token}
    try:
        yield
    finally:
        for connection, ordinary in before:
            connection.settings_dict = ordinary
        connections.close_all()


def order(token: str) -> None:
    with joined(token):
        Entry.objects.create(id=sys.argv[1])
        Entry.objects.using("stock").create(id=sys.argv[1])


if __name__ == "__main__":
    ccr.run(order)
