#!/bin/sh
# In the sample centre, a project gets an allocation, spends from it, and asks for more. The script
# removes everything that it creates.
set -eu
acquired=$(cd "$(dirname "$1")" && pwd)/$(basename "$1")
dir=$(mktemp -d)
ACQUIRED_HOME=$dir/home
export ACQUIRED_HOME
unset ACQUIRED_CONTEXT || true
"$acquired" agent --dev --sample --base-port "${BASE_PORT:-7400}" >"$dir/agent.log" 2>&1 &
agent=$!
worker=
trap 'for p in $worker $agent; do kill $p 2>/dev/null && wait $p || true; done; rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
until grep -qs Ctrl-C "$dir/agent.log"; do
	kill -0 $agent 2>/dev/null || { cat "$dir/agent.log"; exit 1; }
	sleep 0.1
done
"$acquired" worker run short --cores 64 >"$dir/worker.log" 2>&1 &
worker=$!

# as ROLE ARGUMENTS... shows a command, and runs it with the login of that role.
as() {
	role=$1
	shift
	echo "$role\$ acquired $*"
	"$acquired" --context "sample-$role" "$@" 2>&1
}

echo "# A project gets 1,000 service units (SU). A job costs 1 SU to start, and 1 SU a core-hour."
as admin project create fusion --manager erossi --member pnair
as admin allocation grant fusion 1000 --end "$(($(date -u +%Y) + 1))-12-31"
echo "# A job reserves the most that it can cost, and pays for what it uses."
as member job submit short --project fusion --cores 64 --time 10h --wait -- true >"$dir/job"
grep -E '^(member|Submitted|cost)' "$dir/job"
echo "# One that the project cannot pay for is refused."
if as member job submit short --project fusion --cores 64 --time 24h -- true >"$dir/job"; then
	echo "the job was not refused" >&2
	exit 1
fi
grep -v '^hint:' "$dir/job"
echo "# The manager asks for more, and an administrator approves."
as manager request make --reason longer-runs -- allocation change fusion --add 5000 >"$dir/request"
head -n 2 "$dir/request"
as admin request approve "$(sed -n 's/^Created request \([0-9]*\).*/\1/p' "$dir/request")"
as member allocation list fusion
echo "# To explore this centre in a browser: $1 agent --dev --sample"
