#!/bin/sh
# Creates $1/root, a system with only the programs that the package's scripts run, and $1/bin/rpm, which installs there.
set -eu
root=$1/root
mkdir -p "$1/bin" "$root/etc" "$root/dev" "$root/run/systemd/system"
for program in /bin/sh /usr/bin/getent /usr/sbin/useradd /usr/sbin/nologin; do
	echo $program
	ldd $program | grep -o '/[^ ]*'
done | sort -u | xargs cp --parents --dereference --target-directory "$root"
echo 'root:x:0:0::/root:/bin/sh' >"$root/etc/passwd"
echo 'root:x:0:' >"$root/etc/group"
touch "$root/dev/null" "$root/systemctl.log"

# No systemd runs there, so systemctl only records its arguments.
printf '#!/bin/sh\necho "$*" >>/systemctl.log\n' >"$root/usr/bin/systemctl"
# The programs above are not in rpm's database, so it must not check dependencies.
cat >"$1/bin/rpm" <<END
#!/bin/sh
test "\$1" = --query || set -- --force-debian --nodeps "\$@"
exec /usr/bin/rpm --root '$root' --dbpath /var/lib/rpm "\$@"
END
chmod +x "$root/usr/bin/systemctl" "$1/bin/rpm"
