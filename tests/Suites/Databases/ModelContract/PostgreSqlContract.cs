namespace Ccr.ModelContract.Tests;

/// <summary>What the application simulator assumes of PostgreSQL and Npgsql.</summary>
internal static class PostgreSqlContract
{
    public const string Snapshots = """
        a: CREATE TABLE t (id int PRIMARY KEY)
        a: BEGIN; LOCK TABLE t IN SHARE UPDATE EXCLUSIVE MODE; SAVEPOINT s
        b: BEGIN; INSERT INTO t VALUES (1)
        a: LOCK TABLE t IN SHARE MODE => waits
        b: COMMIT
        a: resume
        b: INSERT INTO t VALUES (2) => waits
        c: BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY
        c: ROLLBACK AND CHAIN; SELECT 1
        a: ROLLBACK TO SAVEPOINT s
        b: resume
        c: SELECT count(*) FROM t => 1
        b: BEGIN; LOCK TABLE t IN SHARE UPDATE EXCLUSIVE MODE => waits
        a: ROLLBACK
        b: resume
        """;

    public const string Transactions = """
        a: CREATE TABLE t (id int PRIMARY KEY, v int NOT NULL)
        a: SELECT encode(timestamptz_send('2000-01-01 00:00:01+00'::timestamptz), 'hex') => 00000000000f4240
        # A failed transaction reports no error at COMMIT or PREPARE, and is rolled back.
        a: BEGIN; INSERT INTO t VALUES (1, 0)
        a: INSERT INTO t VALUES (1, 0) => !23505
        a: SELECT 1 => !25P02
        a: COMMIT
        a: BEGIN; INSERT INTO t VALUES (1, 0)
        a: INSERT INTO t VALUES (2, NULL) => !23502
        a: PREPARE TRANSACTION 'failed'
        a: SELECT count(*) FROM t => 0
        a: SELECT gid FROM pg_prepared_xacts => none
        a: SAVEPOINT s => !25P01
        a: BEGIN; INSERT INTO t VALUES (1, 0); SAVEPOINT s
        a: SELECT 1 FROM missing => !42P01
        a: ROLLBACK TO s
        a: SELECT pg_current_xact_id_if_assigned()::text => $first
        a: PREPARE TRANSACTION 'one'
        # A prepared transaction outlives its session, and keeps its locks.
        a: close
        b: SELECT gid FROM pg_prepared_xacts => one
        b: SELECT pg_xact_status('$first'::xid8) => in progress
        b: SELECT count(*) FROM t => 0
        b: BEGIN; INSERT INTO t VALUES (2, 0)
        b: COMMIT PREPARED 'one' => !25001
        b: ROLLBACK
        b: BEGIN; INSERT INTO t VALUES (2, 0)
        b: PREPARE TRANSACTION 'one' => !42710
        b: BEGIN; SET LOCAL lock_timeout = '1s'
        b: INSERT INTO t VALUES (1, 7) ON CONFLICT DO NOTHING => !55P03
        b: ROLLBACK
        b: INSERT INTO t VALUES (1, 7) ON CONFLICT DO NOTHING => waits
        a: COMMIT PREPARED 'one'
        b: resume
        b: SELECT id, v FROM t => 1,0
        b: SELECT pg_xact_status('$first'::xid8) => committed
        b: SELECT pg_xact_status('999999'::xid8) => !22023
        b: ROLLBACK PREPARED 'one' => !42704
        # An insert that has waited for a rollback takes the key.
        a: BEGIN; INSERT INTO t VALUES (3, 0)
        b: INSERT INTO t VALUES (3, 7) ON CONFLICT DO NOTHING => waits
        a: ROLLBACK
        b: resume
        b: SELECT v FROM t WHERE id = 3 => 7
        # An update that has waited tests its condition again. The fence of the log relies on that.
        a: BEGIN; UPDATE t SET v = 1 WHERE id = 1
        b: UPDATE t SET v = 2 WHERE id = 1 AND v = 0 RETURNING v => waits
        a: COMMIT
        b: resume => none
        # The job queue skips locked rows before its limit, and computes its times.
        a: BEGIN; SELECT id FROM t WHERE id = 1 FOR UPDATE
        b: SELECT id FROM t ORDER BY v, id LIMIT 1 FOR UPDATE SKIP LOCKED => 3
        a: ROLLBACK
        a: SELECT (extract(epoch FROM GREATEST(to_timestamp(0), to_timestamp(1500 / 1000.0))) * 1000)::bigint => 1500
        a: SELECT (extract(epoch FROM LEAST(1 + 2000 / 4000.0, 5 << 1) * interval '1 second') * 1000)::bigint => 1500
        """;

    public const string Sessions = """
        a: CREATE TABLE t (id int PRIMARY KEY)
        a: SELECT pg_backend_pid() => $a
        b: SELECT state FROM pg_stat_activity WHERE pid = $a AND xact_start IS NULL => idle
        a: BEGIN; INSERT INTO t VALUES (1)
        b: SELECT state FROM pg_stat_activity WHERE pid = $a AND xact_start IS NOT NULL => idle in transaction
        c: SELECT pg_backend_pid() => $c
        c: INSERT INTO t VALUES (1) => waits
        b: until SELECT state FROM pg_stat_activity WHERE pid = $c => active
        c: cancel
        c: resume => !57014
        c: INSERT INTO t VALUES (1) => waits
        b: SELECT pg_terminate_backend($a) => t
        c: resume
        a: COMMIT => lost
        c: BEGIN; SET LOCAL idle_in_transaction_session_timeout = '1s'; INSERT INTO t VALUES (2)
        b: INSERT INTO t VALUES (2)
        c: COMMIT => lost
        # The pool resets a session, and does not test it.
        pooled: SET lock_timeout = '2s'; SELECT pg_backend_pid() => $pooled
        pooled: close
        pooled: SELECT pg_backend_pid(), current_setting('lock_timeout') => $pooled,0
        pooled: close
        b: SELECT pg_terminate_backend($pooled) => t
        b: until SELECT count(*) FROM pg_stat_activity WHERE pid = $pooled => 0
        pooled: SELECT 1 => lost
        pooled: close
        # A cleared pool closes a session that was in use, when that is returned.
        pooled: SELECT pg_backend_pid() => $cleared
        pooled: clear
        pooled: SELECT pg_backend_pid() => $cleared
        pooled: close
        pooled: SELECT pg_backend_pid() => not $cleared
        """;

    public const string CrashAndClone = """
        a: CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)
        a: BEGIN; INSERT INTO t VALUES (2); PREPARE TRANSACTION 'two'
        a: SELECT system_identifier::text, 't'::regclass::oid FROM pg_control_system() => $identity
        a: SELECT pg_postmaster_start_time() => $started
        a: BEGIN; INSERT INTO t VALUES (3)
        server: crash
        a: COMMIT => lost
        b: SELECT id FROM t => 1
        b: SELECT pg_postmaster_start_time() => not $started
        b: SELECT system_identifier::text, 't'::regclass::oid FROM pg_control_system() => $identity
        # A copy of the files has the identity and the prepared transactions of its original.
        server: clone
        clone: SELECT system_identifier::text, 't'::regclass::oid FROM pg_control_system() => $identity
        clone: SELECT left(pg_walfile_name(pg_current_wal_insert_lsn()), 8) => 00000001
        clone: ROLLBACK PREPARED 'two'
        b: COMMIT PREPARED 'two'
        b: SELECT id FROM t ORDER BY id => 1 | 2
        clone: SELECT id FROM t => 1
        """;

    public const string Standby = """
        a: CREATE TABLE t (id int PRIMARY KEY)
        a: BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'one'
        a: SELECT system_identifier::text FROM pg_control_system() => $identity
        a: SELECT pg_backend_pid() => $a
        b: SELECT pg_backend_pid() => $b
        server: stall
        # A commit is invisible while it waits. It becomes visible without the standby if the wait is ended.
        a: INSERT INTO t VALUES (2) => waits
        c: until SELECT wait_event FROM pg_stat_activity WHERE pid = $a => SyncRep
        c: SELECT count(*) FROM t => 0
        a: cancel
        a: resume
        c: SELECT id FROM t => 2
        b: COMMIT PREPARED 'one' => waits
        c: until SELECT wait_event FROM pg_stat_activity WHERE pid = $b => SyncRep
        c: SELECT gid FROM pg_prepared_xacts => one
        c: COMMIT PREPARED 'one' => !55000
        c: SELECT pg_terminate_backend($b) => t
        b: resume => lost
        c: until SELECT gid FROM pg_prepared_xacts => none
        # The failover loses both commits, and brings the prepared transaction back.
        server: failover
        d: SELECT count(*) FROM t => 0
        d: SELECT gid FROM pg_prepared_xacts => one
        d: SELECT system_identifier::text FROM pg_control_system() => $identity
        d: SELECT left(pg_walfile_name(pg_current_wal_insert_lsn()), 8) => 00000002
        """;
}
