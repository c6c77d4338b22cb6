#!/usr/bin/env bash
# postgresql13.sh COMMAND...: runs a command with PostgreSQL 13 first on the PATH, where the tests look for a server.
# Without a command, the script installs that version from conda-forge.
set -eu
eng=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
package=${CCR_ARTIFACTS:-${eng%/*}/artifacts}/conda/postgresql-13

if [ $# = 0 ]; then
  missing=$("$eng/packages.sh" postgresql13)
  [ -z "$missing" ] || { echo "postgresql13.sh: PostgreSQL 13 is missing. Install micromamba." && exit 1; }
  exit 0
fi

# The link is resolved, because the servers' user may have no access to the checkout.
programs=$(cd "$package/bin" && pwd -P)
exec env PATH="$programs:$PATH" CCR_TEST_POSTGRESQL=13 "$@"
