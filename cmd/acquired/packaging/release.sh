#!/bin/sh
# Makes the commit of HEAD installable as the Go module $1, with the tag $2. The tagged commit
# lies beside the branch, which goes on as the module "acquired".
set -eu
module=$1 version=$2
refuse() {
	echo "release: $*" >&2
	exit 2
}
echo "$module" | grep -Eq '^[a-z0-9-]+(\.[a-z0-9-]+)+(/[A-Za-z0-9_~-][A-Za-z0-9._~-]*)+$' ||
	refuse "MODULE \"$module\" is not a path such as example.org/team/acquired"
echo "$version" | grep -Eq '^v(0|[1-9][0-9]*)\.(0|[1-9][0-9]*)\.(0|[1-9][0-9]*)(-[0-9A-Za-z.-]+)?$' ||
	refuse "VERSION \"$version\" is not a version such as v0.2.0"
major=${version%%.*}
case $major:$module in
v0:*/v[0-9]* | v1:*/v[0-9]*) refuse "the path of a module of version $version does not end in /vN" ;;
v0:* | v1:* | *"/$major") ;;
*) refuse "the path of a module of version $version ends in /$major" ;;
esac

cd "$(git rev-parse --show-toplevel)"
git diff --quiet HEAD || refuse "there are changes without a commit"
! git rev-parse -q --verify "refs/tags/$version" >/dev/null || refuse "there is a tag $version"

tree=$(mktemp -d)
trap 'git worktree remove --force "$tree"' EXIT
git worktree add --quiet --detach "$tree" HEAD
folders=$(git ls-tree -d --name-only HEAD | tr '\n' '|')
cd "$tree"
go mod edit -module "$module"
# Strings that name a package of the module: imports, go_package, and what tests build.
git ls-files -z '*.go' '*.proto' ':!*.pb.go' | MODULE=$module FOLDERS=$folders xargs -0 \
	perl -pi -e 's{"acquired/(?=(?:$ENV{FOLDERS})["/])}{"$ENV{MODULE}/}g'
gofmt -w .
(cd proto && go run ./generate)
git commit --quiet --all --message "release $version as $module"
git tag "$version"
echo "made the tag $version. After \"git push URL $version\" to the repository of $module, this installs it:"
echo "  go install $module/cmd/acquired@$version"
echo "This builds its .tar.gz, Debian package and RPM:"
echo "  git checkout $version && make package"
