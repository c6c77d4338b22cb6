"""package_cases.py CASE ID: run, hooks, late work, and the checks at the start."""
import asyncio
import contextvars
import pathlib
import queue
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import asyncpg
import ccr
import psycopg
from python_case import ADDRESS, CONFLICT, INSERT, KEPT, UNDONE, Refusal, aroll_back, main, raises, roll_back


def insert(id):
    with psycopg.connect(ADDRESS) as db:
        db.execute(INSERT, [id])


async def ainsert(id):
    async with await psycopg.AsyncConnection.connect(ADDRESS) as db:
        await db.execute(INSERT, [id])


def error_of(program):
    ended = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True)
    assert ended.returncode == 1, ended
    return ended.stderr


async def work_that_would_run_later():
    async def work():
        await ainsert(UNDONE)

    with raises(TypeError, saying="arun"):
        ccr.run(work)
    with raises(ccr.TransactionError, TypeError):
        ccr.run(lambda: (insert(UNDONE), work())[1])
    with raises(ccr.TransactionError, TypeError):
        ccr.run(lambda: (insert(id) for id in [UNDONE]))
    await aroll_back(work)
    await ccr.arun(lambda: ainsert(KEPT))


def other_drivers():
    pathlib.Path("pg8000.py").touch()
    for program in "import ccr, pg8000", "import pg8000, ccr":
        assert "cannot join the PostgreSQL driver pg8000" in error_of(program)
    assert "lacks _exec_command" in error_of("import psycopg; del psycopg.BaseConnection._exec_command; import ccr")
    assert "Import ccr earlier" in error_of(f"import psycopg2; db = psycopg2.connect({ADDRESS!r}); import ccr")
    insert(KEPT)


def hooks_and_listeners():
    seen, attempts, tenant = [], [], contextvars.ContextVar("tenant")
    ccr.on_ended(lambda outcome: seen.append((outcome, ccr.token())))

    def work():
        attempts.append(ccr.token())
        name = tenant.set(f"tenant {len(attempts)}")
        ccr.after_commit(lambda: 1 / 0)
        ccr.after_commit(lambda: (seen.append((tenant.get(), ccr.token())), ainsert(KEPT))[1])
        tenant.reset(name)
        with psycopg.connect(ADDRESS) as db:
            db.execute(CONFLICT if len(attempts) == 1 else "SELECT 1")

    ccr.run(work)
    assert seen == [("failed", None), ("committed", None), ("tenant 2", None)], seen


async def cancellation():
    outcomes, has_written, loop = asyncio.Queue(), asyncio.Event(), asyncio.get_running_loop()
    ccr.on_ended(outcomes.put)

    async def endless():
        await ainsert(UNDONE)
        has_written.set()
        await asyncio.Event().wait()

    running = asyncio.create_task(ccr.arun(endless))
    await has_written.wait()
    running.cancel()
    assert await outcomes.get() == "failed"

    async def cancelled_at_its_commit():
        await ainsert(KEPT)
        ccr.after_commit(lambda: outcomes.put(asyncio.get_running_loop()))
        asyncio.current_task().cancel()

    with raises(asyncio.CancelledError):
        await asyncio.create_task(ccr.arun(cancelled_at_its_commit))
    assert [await outcomes.get(), await outcomes.get()] == ["committed", loop]


async def late_tasks():
    pool, tasks = await asyncpg.create_pool(ADDRESS, min_size=1, max_size=1), []

    async def spawn(id):
        tasks.append(asyncio.create_task(pool.execute("INSERT INTO ledger VALUES ($1)", id)))

    await aroll_back(lambda: spawn(UNDONE))
    with raises(ccr.TransactionError, saying="after_commit"):
        await tasks[0]
    await ccr.arun(lambda: spawn(KEPT))
    await tasks[1]


def shared_timer():
    contexts = []
    roll_back(lambda: contexts.append(contextvars.copy_context()))
    with raises(ccr.TransactionError):
        contexts[0].run(insert, UNDONE)
    later = time.monotonic() + 61
    time.monotonic = lambda: later
    contexts[0].run(insert, KEPT)


def thread_pool():
    with ThreadPoolExecutor(1) as threads:
        roll_back(lambda: threads.submit(insert, UNDONE).result())
        threads.submit(insert, KEPT).result()


def start(function, *args):
    (thread := threading.Thread(target=function, args=args)).start()
    return thread


def joined_threads():
    def work(id):
        for thread in [start(insert, id), start(lambda: start(insert, f"{UNDONE}-inner").join())]:
            thread.join()

    roll_back(lambda: work(UNDONE))
    ccr.run(lambda: start(insert, KEPT).join())


def late_threads():
    threads, refused = [], []

    def refused_insert():
        with raises(ccr.TransactionError, saying="after_commit"):
            insert(UNDONE)
        refused.append(True)

    roll_back(lambda: (threads.append(start(refused_insert)), time.sleep(0.2)))
    ccr.run(lambda: threads.append(start(insert, KEPT)))
    for thread in threads:
        thread.join()
    assert refused


def shared_thread():
    """A worker that the transaction has started, and waits for, does not work in it. Nor does a pool's own thread."""
    import psycopg_pool
    jobs, errors = queue.Queue(), queue.Queue()

    def serve():
        while id := jobs.get():
            try:
                insert(id)
            except RuntimeError as error:
                errors.put(error)

    def work():
        with psycopg_pool.ConnectionPool(ADDRESS, open=False, configure=lambda db: db.execute("COMMIT")) as pool:
            pool.wait(4)
        start(serve)
        jobs.put(UNDONE)
        assert "Thread.join" in str(errors.get(timeout=30))

    try:
        ccr.run(work)
        jobs.put(KEPT)
    finally:
        jobs.put(None)


def shared_connection():
    """The threads' statements alternate on one connection, and each stays in its own transaction."""
    import psycopg2
    for db in psycopg.connect(ADDRESS), psycopg2.connect(ADDRESS):
        db.autocommit = True
        db.cursor().execute("CREATE TEMPORARY TABLE ordinary (n int)")  # Only the connection's own session has it.
        stop, errors = threading.Event(), []

        def ordinary(db=db, stop=stop, errors=errors):
            try:
                while not stop.is_set():
                    db.cursor().execute("INSERT INTO ordinary VALUES (1)")
            except Exception as error:
                errors.append(error)

        (thread := threading.Thread(target=ordinary)).start()
        try:
            roll_back(lambda db=db: [db.cursor().execute(INSERT, [f"{UNDONE}{n}"]) for n in range(50)])
        finally:
            stop.set()
        thread.join()
        assert not errors, errors
    insert(KEPT)


def own_transactions():
    import psycopg2
    for db in psycopg.connect(ADDRESS), psycopg2.connect(ADDRESS):
        db.cursor().execute("SELECT 1")
        with raises(ccr.TransactionError, RuntimeError, "Commit or roll back"):
            ccr.run(lambda db=db: db.cursor().execute(INSERT, [UNDONE]))
        db.rollback()

        # The first attempt leaves its BEGIN open.
        statements = iter([CONFLICT, f"INSERT INTO ledger VALUES ('{KEPT}') ON CONFLICT DO NOTHING"])
        ccr.run(lambda db=db, statements=statements: (db.cursor().execute(next(statements)), db.commit()))


def psycopg2_classes():
    from psycopg2 import connect, extras
    with connect(ADDRESS, connection_factory=extras.RealDictConnection) as db:
        def work():
            with db.cursor() as cursor:
                extras.execute_values(cursor, "INSERT INTO ledger VALUES %s RETURNING id", [[UNDONE]])
                assert cursor.fetchall() == [{"id": UNDONE}] and isinstance(db, extras.RealDictConnection)
            db.commit()

        roll_back(work)
        db.cursor(cursor_factory=extras.NamedTupleCursor).execute(INSERT, [KEPT])


def psycopg2_settings():
    """The driver sends SET by itself, on a connection whose last transaction has failed."""
    import psycopg2
    db = psycopg2.connect(ADDRESS)
    db.set_session(readonly=False, autocommit=True)
    for change in lambda: db.set_client_encoding("LATIN1"), lambda: setattr(db, "autocommit", False):
        roll_back(lambda: db.cursor().execute(INSERT, [UNDONE]))
        change()
    db.cursor().execute(INSERT, [KEPT])
    db.commit()


def held_cursors():
    """A loop over an ordinary cursor, as of Django's iterator(), has a transaction for each row."""
    import psycopg2
    for db in psycopg.connect(ADDRESS), psycopg2.connect(ADDRESS):
        db.autocommit, seen = True, []
        with db.cursor("numbers", withhold=True) as numbers:
            numbers.itersize = 1
            numbers.execute("SELECT generate_series(1, 3)")
            for (number,) in numbers:
                seen.append(number)
                roll_back(lambda db=db: db.cursor().execute(INSERT, [UNDONE]))
        assert seen == [1, 2, 3], seen
    insert(KEPT)


async def pools():
    """A command that bypasses the package shows that the connection has left."""
    import psycopg2.extensions
    import psycopg2.pool
    import psycopg_pool

    def assert_left(db):
        assert db.pgconn.exec_(b"SELECT 1").status == psycopg.pq.ExecStatus.TUPLES_OK

    with psycopg_pool.ConnectionPool(ADDRESS, min_size=1, open=False) as pool:
        def work():
            with pool.connection() as db:
                db.execute(INSERT, [UNDONE])

        roll_back(work)
        with pool.connection() as db:
            assert_left(db)

    old = psycopg2.pool.ThreadedConnectionPool(1, 1, ADDRESS)
    roll_back(lambda: ((db := old.getconn()).cursor().execute(INSERT, [UNDONE]), db.commit(), old.putconn(db)))
    psycopg2.extensions.cursor(old.getconn()).execute("SELECT 1")

    async with psycopg_pool.AsyncConnectionPool(ADDRESS, min_size=1, open=False) as apool:
        async def awork():
            async with apool.connection() as db:
                await db.execute(INSERT, [UNDONE])

        await aroll_back(awork)
        async with apool.connection() as db:
            assert_left(db)
            await db.execute(INSERT, [KEPT])


async def asyncpg_statements():
    """A statement that was prepared before the transaction runs inside it."""
    db = await asyncpg.connect(ADDRESS)
    statement = await db.prepare("INSERT INTO ledger VALUES ($1)")
    await aroll_back(lambda: statement.fetch(UNDONE))
    await aroll_back(lambda: db.copy_records_to_table("ledger", records=[[UNDONE]]))
    await statement.fetch(KEPT)


async def timeout():
    """The transaction ends while its connections are new, joined, or inside BEGIN. All of them serve again."""
    dbs = [await asyncpg.connect(ADDRESS) for _ in range(3)]

    async def write(db, id):
        async with db.transaction():
            await db.execute("INSERT INTO ledger VALUES ($1) ON CONFLICT DO NOTHING", id)

    async def work():
        await write(dbs[1], UNDONE)
        with raises(asyncpg.PostgresError):
            async with dbs[2].transaction():
                await dbs[2].execute("SELECT 1")
                with raises(psycopg.Error):
                    await ainsert(f"{UNDONE}-waiting")  # It waits for its turn until the timeout.
        for db in dbs:
            with raises(asyncpg.PostgresError):
                await write(db, UNDONE)
        raise Refusal

    with raises(ccr.TransactionError, Refusal):
        await ccr.arun(work, timeout_ms=3000, retries=0)
    for db in dbs:
        await write(db, KEPT)


main(globals())
