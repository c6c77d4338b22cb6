"""django_open_connection.py ID PORT: commits ID-kept on an ordinary connection to orders, and no other row."""
import contextlib
import sys

import ccr
from django.db import connection, transaction
from with_django import Entry, joined

connection.settings_dict |= {"HOST": "127.0.0.1", "PORT": sys.argv[2], "USER": "ccr"}


def refused(token: str) -> None:
    with joined(token):
        Entry.objects.create(id=f"{sys.argv[1]}-undone")
    raise ValueError("The card was refused.")


Entry.objects.exists()  # An earlier middleware has opened the connection.
with contextlib.suppress(ccr.TransactionError):
    ccr.run(refused)
with transaction.atomic():
    Entry.objects.create(id=f"{sys.argv[1]}-kept")
    with contextlib.suppress(ccr.TransactionError):
        ccr.run(refused)
