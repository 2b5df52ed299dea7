package cli

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/pflag"
	"golang.org/x/text/encoding"

	"acquired/server/shared/textfile"
)

const encodingHint = "in Excel, choose CSV UTF-8; or name the encoding, such as --encoding windows-1252 for Western Europe and America, windows-1250 for Central Europe, or utf-16le"

// AddEncodingFlag adds --encoding, for a command that reads people's sheets.
func AddEncodingFlag(flags *pflag.FlagSet, named *encoding.Encoding) {
	flags.Var(encodingFlag{named}, "encoding", "encoding of a file that is not UTF-8, such as windows-1252")
}

type encodingFlag struct{ named *encoding.Encoding }

func (f encodingFlag) Type() string { return "name" }

func (f encodingFlag) String() string {
	if *f.named == nil {
		return ""
	}
	return fmt.Sprint(*f.named)
}

func (f encodingFlag) Set(name string) (err error) {
	*f.named, err = textfile.FindEncoding(name)
	return err
}

// ReadSheet is ReadText for a command that has --encoding.
func ReadSheet(in io.Reader, name string, limit int, named encoding.Encoding) (string, error) {
	title := "standard input"
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return "", &UsageError{err}
		}
		defer file.Close()
		in, title = file, name
	}
	content, err := readBounded(in, title, limit)
	if err != nil {
		return "", err
	}
	text, err := textfile.DecodeFrom(content, named)
	if err != nil {
		return "", WithHint(Usage("read %s: %w", title, err), encodingHint)
	}
	return string(text), nil
}
