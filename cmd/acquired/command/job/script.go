package job

import (
	"bytes"
	"io"
	"os"
	"strings"

	"acquired/cmd/acquired/cli"
)

// maxContent is the size limit of a script or a payload, in bytes. It is the cluster's limit for the entire content of
// a job.
const maxContent = 64 << 10

// isSnakemakeStep reports whether a script has the line with which Snakemake describes a step to schedulers.
func isSnakemakeStep(script []byte) bool {
	return bytes.Contains(script, []byte("\n# properties = {")) && bytes.Contains(script, []byte("snakemake"))
}

// readScript reads a script file. It returns nil if name is a program rather than a script.
func readScript(name string) ([]byte, error) {
	shell := strings.HasSuffix(name, ".sh")
	info, err := os.Stat(name)
	switch {
	case err != nil && shell:
		return nil, cli.WithHint(cli.Usage("script: %w", err), "to run a file that is on the worker, put -- before it")
	case err != nil || !info.Mode().IsRegular():
		return nil, nil
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, cli.Usage("script: %w", err)
	}
	defer file.Close()
	script := make([]byte, min(info.Size(), maxContent))
	if _, err := file.ReadAt(script, 0); err != nil {
		return nil, cli.Usage("script: %w", err)
	}
	script = bytes.TrimPrefix(script, []byte(cli.ByteOrderMark))
	firstLine, _, _ := bytes.Cut(script, []byte("\n"))
	switch {
	case !shell && !bytes.HasPrefix(script, []byte("#!")):
		return nil, nil
	case info.Size() > maxContent:
		return nil, cli.Usage("script %s has %d bytes, and the limit is %d: pass large files as inputs", name, info.Size(), maxContent)
	case len(script) == 0:
		return nil, cli.Usage("script %s is empty", name)
	case bytes.HasSuffix(firstLine, []byte("\r")):
		return nil, cli.Usage("script %s has Windows line endings (CRLF), which shells cannot run: save it with LF", name)
	}
	return script, nil
}

// readPayload reads the file of --input unchanged, or standard input if the name is "-".
func readPayload(in io.Reader, name string) ([]byte, error) {
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return nil, cli.Usage("--input: %w", err)
		}
		defer file.Close()
		in = file
	}
	payload, err := io.ReadAll(io.LimitReader(in, maxContent+1))
	if err != nil {
		return nil, cli.Usage("--input: %w", err)
	}
	if len(payload) > maxContent {
		err := cli.Usage("--input %s is longer than %d bytes", name, maxContent)
		return nil, cli.WithHint(err, "put it into a drive, and pass it with --in")
	}
	return payload, nil
}
