"""django_transactions.py ID: commits the row ID-kept in orders, and no other row."""
import contextlib
import sys

import ccr
from django.db import IntegrityError, transaction
from with_django import Entry, joined

KEPT, UNDONE = f"{sys.argv[1]}-kept", f"{sys.argv[1]}-undone"


def own_transactions(token: str) -> None:
    with joined(token):
        with transaction.atomic():
            Entry.objects.get_or_create(id=KEPT)
        with contextlib.suppress(IntegrityError), transaction.atomic():
            Entry.objects.create(id=UNDONE)
            Entry.objects.create(id=KEPT)


ccr.run(own_transactions)
ccr.run(own_transactions)  # The connection's object serves a second transaction, which finds the row.
