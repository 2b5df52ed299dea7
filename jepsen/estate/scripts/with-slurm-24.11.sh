#!/usr/bin/env bash
# with-slurm-24.11.sh COMMAND... runs a command that sees the Slurm of Debian 13. It requires root on Debian 12.
# The packages are unpacked into a cache, and mounted over /usr in a private namespace, so the host stays as it is.
set -euo pipefail

cache=${XDG_CACHE_HOME:-$HOME/.cache}/acquired/slurm-24.11

# apt_in DIR ARGUMENT... runs apt-get with a state of its own, in which nothing is installed.
apt_in() {
	APT_CONFIG=$1/apt.conf apt-get -qq -o Acquire::Retries=3 -o APT::Sandbox::User=root "${@:2}"
}

unpack() {
	local work=$cache.partial mirror package
	rm -rf "$work"
	mkdir -p "$work"/{etc/apt/{preferences,sources.list,apt.conf}.d,var/lib/apt/lists/partial,var/cache/apt/archives/partial}
	touch "$work/status"
	# shellcheck disable=SC2016 # apt expands it
	mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' 'Release: bookworm' | sed -n 1p)
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" >"$work/etc/apt/sources.list"
	{
		apt-config dump --no-empty Acquire::http Acquire::https # such as a proxy
		echo "Dir \"$work\"; Dir::State::status \"$work/status\"; Acquire::Languages none;"
	} >"$work/apt.conf"
	apt_in "$work" update
	# The host's ssh-keygen would refuse the newer OpenSSL.
	apt_in "$work" install --download-only --no-install-recommends slurm-client slurmctld slurmd slurmdbd openssh-client
	for package in "$work"/var/cache/apt/archives/{slurm,openssh,lib,zlib}*.deb; do
		# The host's runuser and perl need their own libraries.
		[[ $package =~ /lib(pam|perl)[^/]*$ ]] || dpkg-deb --extract "$package" "$work/files"
	done
	mv "$work/files/usr" "$cache"
	rm -r "$work"
}

if [ "$1" != --in-namespace ]; then
	[ -d "$cache" ] || unpack >&2
	exec unshare --mount bash "$0" --in-namespace "$@"
fi
plugins=lib/$(uname -m)-linux-gnu/slurm-wlm
mount -t overlay -o "lowerdir=$cache:/usr" slurm /usr
mount --bind "$cache/$plugins" "/usr/$plugins" # hides the plugins that only the older Slurm has
[[ $(slurmd -V) = *' 24.11.'* ]]
exec "${@:2}"
