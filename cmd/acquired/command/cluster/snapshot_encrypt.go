package cluster

import (
	"cmp"
	"io"
	"strings"

	"filippo.io/age"
	"github.com/spf13/cobra"

	"acquired/cmd/acquired/cli"
	"acquired/server/store/snapshotfile"
)

// recipientFlag lists the age public keys for which a backup is encrypted.
type recipientFlag []string

func (r *recipientFlag) register(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar((*[]string)(r), "recipient", nil, "an age public key to encrypt for; may be repeated")
}

func (r recipientFlag) parse() (recipients []age.Recipient, err error) {
	for i, text := range r {
		parsed, err := age.ParseRecipients(strings.NewReader(text))
		if err != nil { // the text is not shown, as it may be a private key
			return nil, cli.Usage("--recipient number %d is not an age public key, which starts with age1", i+1)
		}
		recipients = append(recipients, parsed...)
	}
	return recipients, nil
}

// streamSnapshot sends the output of write to the writer to, and encrypts it if there are recipients.
func streamSnapshot(to io.Writer, recipients []age.Recipient, write func(io.Writer) error) error {
	if len(recipients) == 0 {
		return write(to)
	}
	encrypted, err := age.Encrypt(to, recipients...)
	if err != nil {
		return err
	}
	if err := write(encrypted); err != nil {
		return err // skipping Close omits the final chunk, so the incomplete output cannot be decrypted
	}
	return encrypted.Close()
}

// inspectWhileWriting verifies a snapshot while it is being written. An encrypted file cannot be verified afterwards,
// because only the recipients can decrypt it.
func inspectWhileWriting(to io.Writer, write func(io.Writer) error) (manifest snapshotfile.Manifest, err error) {
	content, inspector := io.Pipe()
	inspected := make(chan error)
	go func() {
		var err error
		manifest, err = snapshotfile.Inspect(content)
		content.CloseWithError(err)
		inspected <- err
	}()
	writeErr := write(io.MultiWriter(inspector, to))
	inspector.CloseWithError(writeErr)
	inspectErr := <-inspected
	return manifest, cmp.Or(writeErr, inspectErr)
}
