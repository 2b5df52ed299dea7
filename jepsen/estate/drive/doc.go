// Package drive tests drives from the transfer client down to the store: on a folder in virtual time,
// and on real S3 servers.
package drive
