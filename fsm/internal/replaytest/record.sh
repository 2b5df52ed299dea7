#!/bin/sh
# Records logs into testdata/. Run it from the top of the repository: see README.md.
set -eu
here=fsm/internal/replaytest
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

# keep_useful NAME writes the logs of $work/NAME.all that add coverage to testdata/.
keep_useful() {
	"$work/select" -select "$work/$1.all" -out "$work/$1.fewer"
	"$work/select" -select "$work/$1.fewer" -out "$testdata/$1.jsonl.zst"
}

record_test() {
	capture test "$1" -run "^$2\$"
	go test -c -o "$work/record" ./$here
	"$work/record" -record "$work/test" -out "$testdata/unreleased-$(basename "$1")-$2.jsonl.zst"
}

record_release() {
	commit=$1
	shift
	[ $# -gt 0 ] || set -- ./fsm/...
	go test -c -coverpkg=./fsm/... -o "$work/select" ./$here

	mkdir "$work/source"
	git archive "$commit" | tar -x -C "$work/source"
	cd "$work/source"
	capture tests -short "$@"

	rm -rf $here
	mkdir -p $here
	cp -R "$testdata/../." $here
	# Releases before format 4 count no work, and lack commands that the random histories use.
	if ! grep -q 'Work int64' fsm/fsm.go; then
		sed 's/, Work: r.Work//' "$testdata/../log_test.go" >$here/log_test.go
		rm -r $here/testdata/random
	fi
	go test -c -o "$work/record" ./$here
	"$work/record" -record "$work/tests" -variants -out "$work/$commit-tests.all"
	keep_useful "$commit-tests"

	if [ -d $here/testdata/random ]; then
		capture random ./$here/testdata/random
		"$work/record" -record "$work/random" -out "$work/$commit-random.all"
		keep_useful "$commit-random"
	fi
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
