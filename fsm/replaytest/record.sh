#!/bin/sh
# Records logs into testdata/. Run it from the top of the repository: see README.md.
set -eu
here=fsm/replaytest
testdata=$PWD/$here/testdata
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export RAPID_SEED=1 RAPID_CHECKS=25 ACQUIRED_SEED=1

# capture NAME ARGUMENT... runs go test, and saves the log of every fsmtest.Machine in $work/NAME.
capture() {
	export CAPTURE_DIR="$work/$1"
	shift
	mkdir "$CAPTURE_DIR"
	sed -e 's/^type Machine struct {$/& captured func(any) error/' \
		-e 's/results := m.machine.Apply(/m.capture(data); &/' fsm/fsmtest/fsmtest.go >"$work/fsmtest.go"
	cat >"$work/overlay.json" <<-END
		{"Replace": {"fsm/fsmtest/fsmtest.go": "$work/fsmtest.go", "fsm/fsmtest/capture.go": "$testdata/capture.go"}}
	END
	go test -overlay "$work/overlay.json" -vet=off -count=1 -timeout=1h "$@"
}

record_test() {
	capture test "$1" -run "^$2\$"
	go test -c -o "$work/record" ./$here
	name=$testdata/unreleased-$(basename "$1")-$2
	"$work/record" -record "$work/test" -out "$name.jsonl.zst"
	"$work/record" -heads "$name.jsonl.zst" -out "$name.heads"
}

record_release() {
	commit=$1
	shift
	[ $# -gt 0 ] || set -- ./fsm/...
	go test -c -coverpkg=./fsm/... -o "$work/select" ./$here

	mkdir "$work/source"
	git archive "$commit" | tar -x -C "$work/source"
	cd "$work/source"
	capture tests "$@"

	rm -rf $here
	mkdir -p $here
	cp -R "$testdata/../." $here
	capture random ./$here/testdata/random
	go test -c -o "$work/record" ./$here
	"$work/record" -record "$work/tests" -variants -out "$work/tests.zst"
	"$work/record" -record "$work/random" -out "$work/random.zst"
	cat "$work/tests.zst" "$work/random.zst" >"$work/all.zst"
	[ -z "${ALL_LOGS:-}" ] || cp "$work/all.zst" "$ALL_LOGS"

	export GOCOVERDIR="$work"
	"$work/select" -select "$work/all.zst" -out "$work/fewer.zst"
	"$work/select" -select "$work/fewer.zst" -out "$testdata/$commit.jsonl.zst"
	"$work/record" -heads "$testdata/$commit.jsonl.zst" -out "$testdata/$commit.heads"
}

if [ $# -eq 3 ] && [ "$1" = test ]; then
	record_test "$2" "$3"
elif [ $# -ge 2 ] && [ "$1" = release ]; then
	shift
	record_release "$@"
else
	echo "usage: sh $here/record.sh test PACKAGE TEST | release COMMIT [PACKAGE...]" >&2
	exit 2
fi
