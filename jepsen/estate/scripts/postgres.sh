#!/bin/sh
# postgres.sh DIR PORT: PostgreSQL on a Unix socket, with enough memory for reports (Debian: postgresql).
. "$(dirname "$0")/lib.sh"
bin=$(pg_config --bindir)
mkdir -m 700 "$D/data"
cd "$D"
as_owner=
if [ "$(id -u)" = 0 ]; then # it refuses to run as root
	chown postgres data
	as_owner="setpriv --reuid postgres --regid postgres --clear-groups"
fi
$as_owner "$bin/initdb" -D data -U bench -A trust --no-locale --no-sync >/dev/null
start postgres $as_owner "$bin/postgres" -D data -k "$D/data" -p "$P" -c listen_addresses= \
	-c shared_buffers=2GB -c work_mem=256MB -c maintenance_work_mem=1GB -c random_page_cost=1.1
await "$bin/pg_isready" -h "$D/data" -p "$P" -U bench -d postgres
echo "export PGHOST=$D/data PGPORT=$P PGUSER=bench PGDATABASE=postgres LC_ALL=C" >"$D/env"
