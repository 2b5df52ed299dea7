package backup

import (
	"strings"

	"github.com/spf13/pflag"

	"acquired/cmd/acquired/cli"
	"acquired/cmd/acquired/command/drive/store"
)

// DestinationFlags say how to reach a bucket.
type DestinationFlags struct{ endpoint, region, keyFile string }

// Register adds the flags to a command.
func (f *DestinationFlags) Register(flags *pflag.FlagSet) {
	flags.StringVar(&f.endpoint, "s3", "", "endpoint of the S3 service")
	flags.StringVar(&f.region, "region", "us-east-1", "region of the S3 service")
	flags.StringVar(&f.keyFile, "key-file", "", "file with the S3 access key id and secret key, readable only by you")
}

// Open returns the destination at a location: a directory, or s3://BUCKET/PREFIX. It calls warn if it cannot tell
// whether a bucket that it writes to is private.
func (f *DestinationFlags) Open(location string, warn func(warning string)) (Destination, error) {
	isBucket := strings.HasPrefix(location, "s3://")
	// A bucket requires both --s3 and --key-file, and a directory allows neither.
	flagsMatch := isBucket == (f.endpoint != "") && isBucket == (f.keyFile != "")
	hasOtherScheme := !isBucket && strings.Contains(location, "://")
	if location == "" || !flagsMatch || hasOtherScheme {
		return nil, cli.Usage("give either a directory, or s3://BUCKET with --s3 and --key-file")
	}
	if location == "-" {
		return nil, cli.Usage("give a directory or s3://BUCKET: only cluster snapshot save can write to standard output")
	}
	if !isBucket {
		return folder(location), nil
	}
	id, secret, err := store.ReadKeyFile(f.keyFile)
	if err != nil {
		return nil, err
	}
	to, err := newBucket(location, f.endpoint, f.region, id, secret, warn)
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	return to, nil
}
