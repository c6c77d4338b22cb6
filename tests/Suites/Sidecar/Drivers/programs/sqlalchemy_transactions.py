"""sqlalchemy_transactions.py ID: commits the row ID-kept in orders, and no other row."""
import contextlib
import sys

import ccr
from sqlalchemy import exc, orm
from with_sqlalchemy import Entry, current_token, orders

KEPT, UNDONE = f"{sys.argv[1]}-kept", f"{sys.argv[1]}-undone"


def own_transactions(token: str) -> None:
    current_token.set(token)
    with orm.Session(orders) as session, session.begin():
        session.merge(Entry(id=KEPT))
    with contextlib.suppress(exc.IntegrityError), orm.Session(orders) as session, session.begin():
        session.add(Entry(id=UNDONE))
        session.flush()
        session.add(Entry(id=KEPT))


ccr.run(own_transactions)
ccr.run(own_transactions)  # The engine serves a second transaction, which finds the row.
