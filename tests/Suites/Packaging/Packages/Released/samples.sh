# shellcheck shell=bash
# Runs the built samples of the last release in their directory. ReleasedSampleTests sources it, and defines "soon".
# The shop on MariaDB, NpgsqlOrphan, Replicas, Tenants, MassTransitOutbox and KubernetesShop are only built.
node=$HOME/node
export XDG_DATA_HOME=$HOME/data DOTNET_TieredPGO=0

# database NAME [SQL]: creates it, and prints its connection string.
database() {
  psql -Xq postgres -c "CREATE DATABASE $1" -c "\\c $1" -c "${2:-;}" >&2
  echo "Host=$PGHOST;Port=$PGPORT;Username=$PGUSER;Database=$1"
}

program() { find "$PWD/$1/bin" -name '*.runtimeconfig.json' | sed 's/runtimeconfig.json$/dll/'; }

# prints TEXT COMMAND...: fails unless the output contains the text.
prints() {
  local printed
  printed=$("${@:2}" 2>&1) || true
  [[ $printed == *"$1"* ]] || { echo "expected '$1' from ${*:2}: $printed" && return 1; }
}

# serve DIRECTORY ARGUMENT...: starts a web application without its appsettings.json, and sets url.
serve() {
  dotnet "$(program "$1")" --urls http://127.0.0.1:0 "${@:2}" >"$1/log" 2>&1 &
  soon grep -qs 'listen.* http://' "$1/log" || { cat "$1/log" && return 1; }
  url=$(grep -om1 'http://127.0.0.1:[0-9]*' "$1/log")
}

get() { curl -sS --noproxy '*' "$@"; }
post() { get -X POST "$1"; }

~/tools/ccr-node --node tokyo --data "$node" >node.log 2>&1 &
soon grep -qs 'ccrctl --data .* status' node.log
echo 100 | tee "$node/files/a" >"$node/files/b"
prints committed dotnet "$(program Transfer)" "$node" 30 tokyo.files:a tokyo.files:b
prints 130 cat "$node/files/b"
dotnet "$(program CounterServer)" tokyo "$node" >counter.log 2>&1 &
soon grep -qs 'tokyo.counter is at 0' counter.log

serve WebShop/PostgreSql --ConnectionStrings:orders "$(database shop)" --ConnectionStrings:stock "$(database stock)"
prints '"quantity":3' post "$url/orders/bicycle/3"
prints 'Not enough' post "$url/orders/bicycle/30"
prints '[{"id":1,"product":"bicycle","quantity":3}]' get "$url/orders"
prints '"inStock":7' get "$url/stock"
prints Healthy get "$url/health"

env "ConnectionStrings__orders=$(database sold 'CREATE TABLE sales (id uuid)')" \
  "ConnectionStrings__stock=$(database taken 'CREATE TABLE sales (id uuid)')" dotnet "$(program Sales)" 3
prints 3 psql -XAt taken -c 'SELECT count(*) FROM sales'

serve TwoServices/Billing --ConnectionStrings:accounts "$(database accounts)" --Ccr:Listen 127.0.0.1:0
billing=$url
serve TwoServices/Orders --ConnectionStrings:orders "$(database orders)" --Ccr:Listen 127.0.0.1:0 \
  --Ccr:Services:billing "$billing/"
prints '"amount":30' post "$url/orders/alice/30"
prints 'cannot pay' post "$url/orders/alice/300"
prints '"balance":70' get "$billing/accounts"

prints 'checking 90, savings 110' env "ConnectionStrings__checking=$(database checking)" \
  "ConnectionStrings__savings=$(database savings)" dotnet "$(program FromMsdtc)" after 10
