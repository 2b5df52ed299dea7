#!/bin/sh
# apply.sh FILE: applies a settings file over REST, with curl and jq.
# ACQUIRED_URL is the cluster's address, and ACQUIRED_ACCESS_KEY is ID:SECRET.
set -eu

post() {
	call=$1
	shift
	curl -sS --fail-with-body -u "$ACQUIRED_ACCESS_KEY" -H 'Content-Type: application/json' "$@" -d @- "$ACQUIRED_URL/v1/$call"
}

fail() {
	printf '%s\n' "$1" >&2
	exit 1
}

for _ in $(seq 30); do
	plan=$(jq -Rs '{file: .}' "$1" | post config/plan) || fail "$plan"
	count=$(printf '%s' "$plan" | jq '.transactions | length')
	[ "$count" -gt 0 ] || exit 0
	index=$(printf '%s' "$plan" | jq -r .index)
	for i in $(seq 0 $((count - 1))); do
		answer=$(printf '%s' "$plan" | jq "{steps: .transactions[$i].steps}" |
			post batch/transact -H "Acquired-Unchanged-Since: $index *") && continue
		case $(printf '%s' "$answer" | jq -r '.. | .reason? // empty') in
		changed | too-old) break ;;
		*) fail "$answer" ;;
		esac
	done
done
fail "the cluster still differs from $1"
