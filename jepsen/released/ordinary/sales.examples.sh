#!/usr/bin/env bash
# A paid service in Go, whose client has a long queue of writes. Five customers share a project with 200, and each order costs 0.01.
# shellcheck source=/dev/null
. "$(dirname "$0")/lib.sh"

start_cluster
{
	acquired ledger create-asset USD --scale 2
	acquired account create /account/bank --asset USD --overdraft unlimited
	acquired account create /account/revenue --asset USD
	acquired acl clause /account --op Read --to /role/admin -o json
	acquired acl clause /account --op Spend --to /role/admin -o json
} >/dev/null

# go_service SCENARIO ANSWERS LEFT runs a scenario of testdata/sales, which it builds once. It checks how often the
# service answered with each HTTP status, and what the project has left.
go_service() {
	local user
	[ -e "$WORK/sales" ] || go build -C "$SOURCE" -o "$WORK/sales" "$ROOT/jepsen/released/ordinary/testdata/sales/main.go"
	for user in "$1"-{1..5}; do acquired user add "$user"; done
	acquired project create "$1" --manager /user/admin "--member=/user/$1"-{1..5}
	for user in "$1"-{1..5}; do
		acquired identity access-key create "/user/$user" --project "/project/$1" -o json | jq -r '"\(.id):\(.secret)"'
	done >keys
	acquired allocation grant "$1" 200 --from /account/bank --end +365d
	acquired service create "$1" --price '0.01 USD per token' --metric tokens --revenue /account/revenue --context-file service.context
	node=$(head -n 1 "$WORK/pids")
	trap 'kill -CONT "$node"' EXIT
	USER_KEYS=$(cat keys) ACQUIRED_CONTEXT=$PWD/service.context "$WORK/sales" "$1" "/resource/$1" "$node" >answers
	acquired allocation list "/project/$1" -o json >funds.json
	want "$(cat answers), $(jq -r '.allocations[0].left' funds.json)" "$2, $3"
}

table go_service <<'END'
# 8000 orders arrive at once at a healthy cluster.
rush_of_orders_is_served | rush | 8000x200 | 120.00
# 8000 orders arrive while the node is frozen, and are served when it resumes.
orders_wait_out_an_outage | outage | 8000x200 | 120.00
# 50 streams end during an outage, behind 8500 orders without a credential.
streams_are_charged_behind_waiting_orders | streams | 50x200 | 199.50
# 20 orders arrive three times each, behind 4500 other writes. Each is served and charged once.
retries_behind_other_writes_are_charged_once | retries | 20x200 40x409 | 199.80
# The users of 8500 streams hang up during an outage, so the charges alone overfill the queue.
more_charges_than_the_queue_holds_are_paid | hang-ups | 8500x200 | 115.00
END
