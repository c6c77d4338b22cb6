#!/usr/bin/env bash
# A shop of three tiers, as Debian ships them: nginx at port 8080, app.py behind it, PostgreSQL behind that. All that
# it writes lies in the current folder. Nothing in it knows of checkpoints.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):/usr/sbin:$PATH
export PGDATA=$PWD/data PGHOST=$PWD PGDATABASE=postgres PGUSER=shop

if [ ! -d data ]; then
  initdb --no-sync --auth trust --no-locale --username shop --wal-segsize 1 >/dev/null
  echo 'CREATE TABLE orders (number serial PRIMARY KEY, id text NOT NULL)' | postgres --single -F postgres >/dev/null
fi
# A checkpoint makes an order durable, on two machines, before its answer leaves: PostgreSQL need not force it too.
pg_ctl -s -l postgres.log -o "-h '' -k '$PWD' -c shared_buffers=8MB -c max_connections=20 -c fsync=off" start

cat >nginx.conf <<TEXT
worker_processes 2; pid nginx.pid; events {}
http {
  $(printf '%s_temp_path temp; ' client_body proxy fastcgi uwsgi scgi)
  upstream app { server 127.0.0.1:8000; keepalive 16; }
  server {
    listen 8080; access_log access.log;
    location / { proxy_pass http://app; proxy_http_version 1.1; proxy_set_header Connection ""; }
  }
}
TEXT
exec /usr/bin/python3 "$here/app.py" 8000 --database --then "nginx -p '$PWD' -e nginx.log -c nginx.conf"
