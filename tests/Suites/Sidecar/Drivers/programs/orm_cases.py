"""orm_cases.py CASE ID: what outlives an attempt is as after the ORM's own rollback."""
import ccr
from python_case import CONFLICT, ID, KEPT, UNDONE, main, raises, roll_back
from sqlalchemy import Column, Integer, Text, create_engine, orm, text

Base = orm.declarative_base()


class Entry(Base):
    __tablename__ = "ledger"
    id = Column(Text, primary_key=True)


class Account(Base):
    __tablename__ = f"accounts_{ID}"
    id = Column(Integer, primary_key=True)
    balance = Column(Integer)


def engine_with_accounts():
    engine = create_engine("postgresql+psycopg2://ccr@127.0.0.1/orders", future=True)
    Account.__table__.create(engine)
    with orm.Session(engine) as session, session.begin():
        session.add_all([Account(id=1, balance=100), Account(id=2, balance=0)])
    return engine


def assert_debited_once(engine):
    with orm.Session(engine) as session:
        assert (found := [(one.id, one.balance) for one in session.query(Account)]) == [(1, 90)], found


def debit(session, account, closed, entry, statements):
    """The conflict comes after the session's commit."""
    session.add_all([account, entry])
    account.balance -= 10
    session.delete(closed)
    session.commit()
    session.execute(text(next(statements)))
    session.commit()


def session_outside_the_work():
    engine, statements = engine_with_accounts(), iter([CONFLICT, "SELECT 1"])
    with orm.Session(engine, expire_on_commit=False) as session:
        records = session.get(Account, 1), session.get(Account, 2), Entry(id=KEPT)
        session.commit()
        ccr.run(lambda: debit(session, *records, statements))
    assert_debited_once(engine)


def objects_outside_the_work():
    engine, statements = engine_with_accounts(), iter([CONFLICT, CONFLICT, "SELECT 1"])
    expires = iter([False, True, False])
    with orm.Session(engine) as session:
        records = session.get(Account, 1), session.get(Account, 2), Entry(id=KEPT)

    def work():
        with orm.Session(engine, expire_on_commit=next(expires)) as session:
            debit(session, *records, statements)

    ccr.run(work)
    assert_debited_once(engine)


async def asynchronous_session():
    from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
    engine, statements = engine_with_accounts(), iter([CONFLICT, "SELECT 1"])
    async_engine = create_async_engine("postgresql+asyncpg://ccr@127.0.0.1/orders")
    async with AsyncSession(async_engine, expire_on_commit=False) as session:
        records = await session.get(Account, 1), await session.get(Account, 2), Entry(id=KEPT)
        await session.commit()
        await ccr.arun(lambda: session.run_sync(debit, *records, statements))
    await async_engine.dispose()
    assert_debited_once(engine)


def django_script():
    """The connection is open before the transaction, and is ordinary afterwards."""
    import django
    from django.conf import settings
    from django.db import connection, transaction
    settings.configure(DATABASES={
        "default": {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "USER": "ccr", "NAME": "orders"}})
    django.setup()

    def insert(id):
        connection.cursor().execute("INSERT INTO ledger VALUES (%s)", [id])

    connection.ensure_connection()
    roll_back(lambda: (insert(UNDONE), transaction.on_commit(lambda: insert(f"{UNDONE}-hook"))))
    with transaction.atomic():
        with raises(transaction.TransactionManagementError, saying="non_atomic_requests"):
            ccr.run(lambda: insert(UNDONE))
        insert(KEPT)


main(globals())
