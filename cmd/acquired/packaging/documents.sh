#!/bin/sh
# Copies the documents into the directory $1, with the protos, the Python client and all else that
# they link to. nfpm.yaml lists the same top-level names for the Debian package and the RPM.
set -eu
out=$(cd "$1" && pwd)
cd "$(dirname "$0")/../../.."
files=$(find README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md LICENSE docs proto client/python client/examples client/work \
	jepsen/README.md jepsen/*.svg jepsen/released/README.md jepsen/released/ordinary/*.md fsm/replaytest/README.md \
	-type f ! -name '*_test.go' ! -path '*/__pycache__/*' \( ! -path 'proto/*' -o -name '*.proto' \))
echo "$files" | tar -c -T - | tar -x -C "$out"
