namespace Ccr.ModelContract.Tests;

/// <summary>What the application simulator assumes of MariaDB and MySqlConnector.</summary>
internal static class MariaDbContract
{
    public const string Snapshots = """
        a: CREATE TABLE t (id int PRIMARY KEY)
        b: START TRANSACTION; INSERT INTO t VALUES (1)
        a: LOCK TABLES t READ => waits
        b: COMMIT
        a: resume
        b: INSERT INTO t VALUES (2) => waits
        c: START TRANSACTION READ ONLY, WITH CONSISTENT SNAPSHOT
        a: UNLOCK TABLES
        b: resume
        c: SELECT count(*) FROM t => 1
        """;

    public const string Transactions = """
        a: CREATE TABLE t (id int PRIMARY KEY, v int NOT NULL)
        a: SELECT CONNECTION_ID() => $a
        # An error undoes only its statement.
        a: XA START 'one','b',1; INSERT INTO t VALUES (1, 0)
        a: INSERT INTO t VALUES (1, 0) => !1062
        a: COMMIT => !1399
        a: XA PREPARE 'one','b',1 => !1399
        b: XA START 'one','b',1 => !1440
        a: XA END 'one','b',1; XA PREPARE 'one','b',1
        # A prepared branch is listed, and is unknown to others while its session lives.
        b: XA RECOVER FORMAT='SQL' => not none
        b: XA COMMIT 'one','b',1 => !1397
        b: SELECT count(*) FROM information_schema.processlist WHERE id = $a => 1
        b: KILL CONNECTION $a
        b: until SELECT count(*) FROM information_schema.processlist WHERE id = $a => 0
        a: SELECT 1 => lost
        b: KILL CONNECTION $a => !1094
        b: SET SESSION innodb_lock_wait_timeout = 1
        b: INSERT INTO t VALUES (1, 7) => !1205
        c: INSERT INTO t VALUES (1, 7) ON DUPLICATE KEY UPDATE v = v => waits
        b: XA COMMIT 'one','b',1
        c: resume
        b: SELECT id, v FROM t => 1,0
        b: XA ROLLBACK 'one','b',1 => !1397
        b: XA START 'two','b',1; INSERT INTO t VALUES (2, 0); XA END 'two','b',1; XA COMMIT 'two','b',1 ONE PHASE
        c: SELECT count(*) FROM t => 2
        # An update that has waited tests its condition again. The fence of the log relies on that.
        b: START TRANSACTION; UPDATE t SET v = 1 WHERE id = 1
        c: UPDATE t SET v = 2 WHERE id = 1 AND v = 0; SELECT ROW_COUNT() => waits
        b: COMMIT
        c: resume => 0
        # An update of the key moves the row. A new stamp relies on its count.
        c: UPDATE t SET id = 3 WHERE id = 2; SELECT ROW_COUNT() => 1
        c: UPDATE t SET id = 4 WHERE id = 2; SELECT ROW_COUNT() => 0
        c: UPDATE t SET id = 1 WHERE id = 3 => !1062
        c: INSERT INTO t VALUES (2, 0); SELECT id FROM t ORDER BY id => 1 | 2 | 3
        c: SELECT 1 /*M!100300 + 2 */ /*M!990000 + 4 */ => 3
        # The job queue skips locked rows before its limit. Its marker also meets a row that is not committed.
        b: START TRANSACTION; INSERT INTO t VALUES (5, 0); SELECT id FROM t WHERE id = 1 FOR UPDATE
        c: SELECT id FROM t ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED => 2
        c: SELECT id FROM t WHERE id = 5 FOR UPDATE NOWAIT => !1205
        b: ROLLBACK
        c: SELECT id FROM t WHERE id = 5 FOR UPDATE NOWAIT => none
        c: SELECT CAST('1970-01-01' AS DATETIME(3)) + INTERVAL 1500 * 1000 MICROSECOND => 621355968015000000
        """;

    public const string SessionsAndCrash = """
        a: CREATE TABLE t (id int PRIMARY KEY)
        # A named lock ends with its session, and with the reset by a pool.
        a: SELECT CONNECTION_ID() => $a
        a: SELECT GET_LOCK('name', 0) => 1
        b: SELECT GET_LOCK('name', 0), IS_USED_LOCK('name') => 0,$a
        b: until SELECT command, time > 0 FROM information_schema.processlist WHERE id = $a => Sleep,1
        a: XA START 'lost','b',1; INSERT INTO t VALUES (1)
        a: close
        b: until SELECT IS_USED_LOCK('name') => null
        pooled: DO GET_LOCK('name', 0); SELECT CONNECTION_ID() => $pooled
        pooled: close
        pooled: SELECT CONNECTION_ID(), IS_USED_LOCK('name') => $pooled,null
        pooled: close
        # The pool tests a session.
        b: KILL CONNECTION $pooled
        b: until SELECT count(*) FROM information_schema.processlist WHERE id = $pooled => 0
        pooled: SELECT CONNECTION_ID() => not $pooled
        # A cleared pool closes a session that was in use, when that is returned.
        pooled: SELECT CONNECTION_ID() => $cleared
        pooled: clear
        pooled: SELECT CONNECTION_ID() => $cleared
        pooled: close
        pooled: SELECT CONNECTION_ID() => not $cleared
        # A crash keeps a prepared branch, and the table's number.
        b: SELECT table_id FROM information_schema.innodb_sys_tables WHERE name = 'test/t' => $table
        b: XA START 'two','b',1; INSERT INTO t VALUES (2); XA END 'two','b',1; XA PREPARE 'two','b',1
        a: START TRANSACTION; INSERT INTO t VALUES (3)
        server: crash
        a: COMMIT => lost
        c: XA COMMIT 'two','b',1
        c: SELECT id FROM t => 2
        c: SELECT table_id FROM information_schema.innodb_sys_tables WHERE name = 'test/t' => $table
        """;
}
