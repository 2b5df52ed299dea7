#!/bin/sh
# Builds the manual as a static site in the directory $1, from the same files as the package.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
mkdir -p "$1"
out=$(cd "$1" && pwd)
# MkDocs empties the directory that it builds in.
if [ -n "$(ls "$out")" ] && [ ! -d "$out/search" ]; then
	echo "$1 is neither empty nor an earlier build of the site" >&2
	exit 1
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mkdir "$work/source"
sh "$here/../documents.sh" "$work/source"
cp -R "$here/." "$work"
version=$(sed -n 's/^const latest = "v\(.*\)"$/\1/p' "$here/../../../../server/shared/release/release.go")
export SITE_NAME="acquired ${version:?is missing from release.go}"
mkdocs build --strict --config-file "$work/mkdocs.yml" --site-dir "$out" 2>"$work/log" || {
	cat "$work/log" >&2
	exit 1
}
echo "Built the site. To read it: python3 -m http.server --bind 127.0.0.1 --directory $1"
