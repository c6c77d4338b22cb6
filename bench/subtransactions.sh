#!/usr/bin/env bash
# What the sidecar's savepoint for each statement outside BEGIN costs PostgreSQL, when a transaction has more than 64.
# Usage: subtransactions.sh DATABASE CONNINFO
# DATABASE is an empty database in the sidecar at $CCR_SOCKET. CONNINFO leads past the sidecar to the same database.
# Both users must be superusers, and the server must run on Linux, because a session reads its own CPU time.
set -euo pipefail
database=$1
export DIRECT=$2 PGOPTIONS="-c client_min_messages=warning"

psql -Xq -v ON_ERROR_STOP=1 "$DIRECT" <<'SQL'
CREATE TABLE written (n int);
CREATE TABLE recent (n int PRIMARY KEY);
CREATE TABLE older AS SELECT generate_series(1, 20000) AS n;
CREATE TABLE times (turn int, way text, work text, ns numeric);
CREATE FUNCTION cpu() RETURNS numeric RETURN split_part(pg_read_file('/proc/self/schedstat'), ' ', 1)::numeric;
CREATE PROCEDURE other(turn int, way text) LANGUAGE plpgsql AS $$
DECLARE began numeric;
BEGIN
    TRUNCATE recent;
    FOR i IN 1..20000 LOOP
        INSERT INTO recent VALUES (i);
        PERFORM set_config('synchronous_commit', 'off', true);
        COMMIT;
    END LOOP;
    PERFORM count(*) FROM recent, (SELECT count(*) FROM older) AS warm;
    began := cpu();
    FOR i IN 1..100 LOOP PERFORM count(*) FROM older; END LOOP;
    INSERT INTO times VALUES (turn, way, 'a scan of older rows', cpu() - began);
    began := cpu();
    FOR i IN 1..100 LOOP PERFORM count(*) FROM recent; END LOOP;
    INSERT INTO times VALUES (turn, way, 'a scan of recent rows', cpu() - began);
    began := cpu();
    FOR i IN 1..20000 LOOP PERFORM FROM recent WHERE n = i; END LOOP;
    INSERT INTO times VALUES (turn, way, 'a recent row by its key', cpu() - began);
END $$;
SQL

# The other session works while the transaction of the 1,000 writes is open.
writes() {
    local turn=$1 way=$2
    [ "$way" = outside ] || echo 'BEGIN;'
    echo 'SELECT cpu() AS began \gset'
    seq -f 'INSERT INTO written VALUES (%g);' 1000
    echo "INSERT INTO times VALUES ($turn, '$way', 'the writes', cpu() - :began);"
    echo "\\! PGOPTIONS= psql -Xq \"\$DIRECT\" -c \"CALL other($turn, '$way')\""
    [ "$way" = outside ] || echo 'COMMIT;'
}

for turn in 1 2 3 4 5 6 7; do
    for way in inside outside; do
        writes "$turn" "$way" | ccr-sidecar run -- psql -Xq -v ON_ERROR_STOP=1 "$database"
    done
done

psql -Xq -v ON_ERROR_STOP=1 "$DIRECT" <<'SQL'
SELECT work, round(percentile_disc(0.5) WITHIN GROUP (ORDER BY a.ns / b.ns), 2) AS "outside / inside BEGIN",
    round(min(a.ns / b.ns), 2) AS min, round(max(a.ns / b.ns), 2) AS max, round(avg(b.ns) / 1e6) AS "ms inside"
FROM times a JOIN times b USING (turn, work) WHERE a.way = 'outside' AND b.way = 'inside' GROUP BY work ORDER BY work;
DROP TABLE written, recent, older, times;
DROP ROUTINE other, cpu;
SQL
