#!/bin/sh
# A caller with psql and curl. Usage: ccr-sidecar run -- ./shop.sh ID
# ccr-sidecar run sets PGHOST, PGPORT, PGUSER, CCR_TOKEN and CCR_CALLS. It commits if the script exits with 0.
set -eu

for database in orders stock; do
  echo "INSERT INTO ledger (id) VALUES (:'id')" | psql -X -q -v ON_ERROR_STOP=1 -v id="$1" "$database"
done
curl --fail --silent --show-error -X POST -H "ccr-transaction: $CCR_TOKEN" "$CCR_CALLS/billing/charges/$1"
