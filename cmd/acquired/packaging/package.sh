#!/bin/sh
# Builds a .tar.gz, a Debian package and an RPM of this checkout in the directory $1. GOARCH chooses the
# processor, and MAINTAINER names the packages' maintainer. To save compiling, a test passes its program as $2.
set -eu
cd "$(dirname "$0")/../../.."
mkdir -p "$1"
out=$(cd "$1" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Without C, the program runs on any distribution.
export CGO_ENABLED=0
build() { go build -buildvcs=true -trimpath -ldflags '-s -w' -o "$1" ./cmd/acquired; }
if [ $# = 2 ]; then
	cp "$2" "$work/acquired"
	cp "$2" "$work/here"
else
	GOOS=linux build "$work/acquired"
	# The program that prints the version and the completions runs on this machine.
	GOARCH='' build "$work/here"
fi
VERSION=$("$work/here" version | sed -n 's/^version  *v//p')
ARCH=$(go env GOARCH)
folder=acquired-$VERSION-linux-$ARCH
cd "$work"
mkdir -p "$folder/bin" "$folder/man" "$folder/completions"
mv acquired "$folder/bin"
cd - >/dev/null
cp -R cmd/acquired/packaging "$work/$folder"
rm -r "$work/$folder/packaging/caroots"
sh cmd/acquired/packaging/documents.sh "$work/$folder"
GOARCH='' go run ./cmd/acquired/packaging/caroots >"$work/$folder/packaging/ca-certificates.crt"
gzip -9n <cmd/acquired/packaging/acquired.1 >"$work/$folder/man/acquired.1.gz"

"$work/here" completion bash >"$work/$folder/completions/acquired.bash"
"$work/here" completion fish >"$work/$folder/completions/acquired.fish"
"$work/here" completion zsh >"$work/$folder/completions/_acquired"

MAINTAINER=${MAINTAINER:-$(git log -1 --format='%an <%ae>')}
nfpm=$(go tool -modfile=cmd/acquired/packaging/tools.mod -n nfpm)
export VERSION ARCH MAINTAINER
tar -C "$work" --owner=0 --group=0 -czf "$out/$folder.tar.gz" "$folder"
cd "$work/$folder"
"$nfpm" package --config packaging/nfpm.yaml --packager deb --target "$out"
"$nfpm" package --config packaging/nfpm.yaml --packager rpm --target "$out"
