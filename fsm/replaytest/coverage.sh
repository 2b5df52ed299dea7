#!/bin/sh
# Reports how many statements of fsm/ the recorded logs run. With -missed, it also lists the others.
set -eu
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

go test -c -coverpkg=../... -o "$work/replay" .
"$work/replay" -test.run TestReplay -test.coverprofile "$work/profile" "$@"
GOCOVERDIR=$work "$work/replay" -reachable "$work/profile" "$@"
