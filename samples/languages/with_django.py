"""Django's connections get the token as their USER, and close afterwards. Usage: python3 with_django.py ID"""
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import ccr
import django  # type: ignore[import]
from django.conf import settings  # type: ignore[import]
from django.db import connections, models  # type: ignore[import]

SIDECAR = {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "PORT": os.environ.get("PGPORT", "5433")}
settings.configure(DATABASES={"default": SIDECAR | {"NAME": "orders"}, "stock": SIDECAR | {"NAME": "stock"}})
django.setup()


class Entry(models.Model):  # type: ignore[misc]
    id = models.TextField(primary_key=True)

    class Meta:
        app_label = "shop"
        db_table = "ledger"


@contextmanager
def joined(token: str) -> Iterator[None]:
    """This thread's queries belong to the token's transaction. In a service, wrap each request in it."""
    for connection in connections.all():  # Threads share the settings, so each connection gets a copy.
        connection.settings_dict = connection.settings_dict | {"USER": token}
    try:
        yield
    finally:
        connections.close_all()


def order(token: str) -> None:
    with joined(token):
        Entry.objects.create(id=sys.argv[1])
        Entry.objects.using("stock").create(id=sys.argv[1])


if __name__ == "__main__":
    ccr.run(order)
