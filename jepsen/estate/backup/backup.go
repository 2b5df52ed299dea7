// Package backup tests scheduled backups to a real S3 store.
package backup
