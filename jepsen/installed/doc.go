// Package installed tests the Debian package as a centre runs it: under systemd, in a Debian that
// debootstrap makes and systemd-nspawn boots without a network. Run it with `make installed`.
package installed
