#!/usr/bin/env bash
# Each file of examples sources this. README.md explains how to write one.

PROGRAM=$(realpath "${PROGRAM:?set it to the acquired program to test}")
ROOT=$(realpath "$(dirname "$0")/../../..")
# SOURCE has the clients and the Ansible role of the release under test.
SOURCE=$(realpath "${SOURCE:-$ROOT}")
WORK=$(mktemp -d)
chmod 755 "$WORK" # Slurm's users must be able to enter it
export ACQUIRED_HOME=$WORK/home ACQUIRED_CONTEXT=$WORK/cluster/operator.context PYTHONDONTWRITEBYTECODE=1
export SLURM_CONF=$WORK/slurm/slurm.conf PATH=$PATH:/usr/sbin
readonly wrong_status=99
unexpected=0

clean_up() {
	local status=$? pid
	[ ! -e "$WORK/slurm/started" ] || sh "$ROOT/jepsen/estate/scripts/stop.sh" "$WORK/slurm"
	while read -r pid; do
		# Another process may have got the pid of one that has ended.
		if grep -qszxF "ACQUIRED_HOME=$ACQUIRED_HOME" "/proc/$pid/environ" && kill "$pid"; then
			tail --pid "$pid" -s 0.1 -f /dev/null # waits for it
		fi
	done < <(tac "$WORK/pids")
	rm -rf "$WORK"
	exit $((status != 0 || unexpected != 0))
}
touch "$WORK/pids"
trap clean_up EXIT
set -euo pipefail
shopt -s inherit_errexit

acquired() { "$PROGRAM" "$@"; }

# background NAME COMMAND... runs a program until all examples are done. It logs to $WORK/NAME.log.
background() {
	"${@:2}" >>"$WORK/$1.log" 2>&1 </dev/null &
	echo $! >>"$WORK/pids"
}

# eventually COMMAND... repeats a command until it succeeds, for up to two minutes.
eventually() {
	local deadline=$((SECONDS + 120))
	until "$@"; do
		((SECONDS < deadline)) || return 1
		sleep 0.3
	done
}

# free_ports prints the first of 40 unused loopback ports.
free_ports() {
	python3 - <<'END'
import random, socket
for first in random.sample(range(15000, 19000, 40), 100):
    try:
        for port in range(first, first + 40):
            socket.create_server(("127.0.0.1", port)).close()
    except OSError:
        continue
    print(first)
    break
END
}

# start_cluster [NODES] starts a cluster with the starter tree. BASE_PORT is its first port.
start_cluster() {
	local node
	BASE_PORT=$(free_ports)
	acquired cluster init "$WORK/cluster" --nodes "${1:-1}" --base-port "$BASE_PORT" >/dev/null 2>&1
	for node in "$WORK"/cluster/node*; do
		background "${node##*/}" "$PROGRAM" agent --config "$node/agent.yaml"
	done
	eventually acquired acl load "$WORK/cluster/universe.yaml" >/dev/null 2>&1
}

# start_slurm [LINE...] starts a Slurm with these further lines in slurm.conf. Without root or Slurm, it skips the file.
start_slurm() {
	if [ "$(id -u)" != 0 ] || ! command -v slurmctld >/dev/null; then
		echo "SKIP $0: it requires root and Slurm"
		[ -z "${ACQUIRED_NEED_PROGRAMS:-}" ]
		exit
	fi
	sh "$ROOT/jepsen/estate/scripts/slurm.sh" "$WORK/slurm" "$(free_ports)" "$@"
}

# want GOT WANTED ends an example as wrong if the two differ.
want() {
	[ "$1" != "$2" ] || return 0
	echo "got '$1', want '$2'" >&2
	exit $wrong_status
}

# example FUNCTION [OUTCOME] runs an example in a directory of its own, and prints its outcome: right, wrong, or
# refused if a command failed. OUTCOME is that of today's release, if it is not right.
example() {
	[[ $1 =~ ${ONLY:-.} ]] || return 0
	local outcome
	mkdir "$WORK/$1"
	set +e
	(
		set -e
		cd "$WORK/$1"
		"$1"
	) >"$WORK/$1.output" 2>&1
	case $? in
	0) outcome=right ;;
	"$wrong_status") outcome=wrong ;;
	*) outcome=refused ;;
	esac
	set -e
	printf '%-8s %s\n' $outcome "$1"
	if [ $outcome != "${2:-right}" ]; then
		unexpected=1
		tail -n "${SHOW:-5}" "$WORK/$1.output" | sed 's/^/         /'
	fi
}
