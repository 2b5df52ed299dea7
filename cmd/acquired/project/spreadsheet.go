package project

import (
	"io"
	"os"

	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/server/textfile"
)

// readSpreadsheet reads a CSV file of at most limit bytes, or standard input for "-", in the encodings
// that spreadsheets save.
func readSpreadsheet(cmd *cobra.Command, name string, limit int) (string, error) {
	source := cmd.InOrStdin()
	if name == "-" {
		name = "standard input"
	} else {
		file, err := os.Open(name)
		if err != nil {
			return "", &cli.UsageError{Err: err}
		}
		defer file.Close()
		source = file
	}
	content, err := io.ReadAll(io.LimitReader(source, int64(limit)+1))
	if err != nil {
		return "", cli.Usage("read %s: %w", name, err)
	}
	if len(content) > limit {
		return "", cli.Usage("%s is longer than %d bytes", name, limit)
	}
	text, warning, err := textfile.DecodeSpreadsheet(content)
	if err != nil {
		return "", cli.Usage("read %s: %w", name, err)
	}
	if warning != "" {
		cli.Warn(cmd, name+": "+warning)
	}
	return string(text), nil
}
