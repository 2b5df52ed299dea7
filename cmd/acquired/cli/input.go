package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"

	"go.yaml.in/yaml/v3"

	"acquired/server/shared/textfile"
)

// OpenInput opens a user's text file, or standard input if the name is "-", and decodes it with package textfile.
// title is the name to use for the input in messages.
func OpenInput(in io.Reader, name string) (text io.Reader, title string, closeInput func(), err error) {
	if name == "-" {
		return textfile.NewReader(in), "standard input", func() {}, nil
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, "", nil, &UsageError{err}
	}
	return textfile.NewReader(file), name, func() { _ = file.Close() }, nil
}

// ReadInput is ReadText with a limit of MaxSecretSize.
func ReadInput(in io.Reader, name string) ([]byte, error) { return ReadText(in, name, MaxSecretSize) }

// ReadText reads a whole text file, or standard input if the name is "-". It fails if there are more than limit
// bytes.
func ReadText(in io.Reader, name string, limit int) ([]byte, error) {
	text, title, closeInput, err := OpenInput(in, name)
	if err != nil {
		return nil, err
	}
	defer closeInput()
	return readBounded(text, title, limit)
}

func readBounded(r io.Reader, title string, limit int) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err != nil {
		return nil, Usage("read %s: %w", title, err)
	}
	if len(content) > limit {
		return nil, Usage("%s is longer than %d bytes", title, limit)
	}
	return content, nil
}

// CheckLine rejects a line that starts a JSON array, in input that must have one object per line.
func CheckLine(line []byte) error {
	if bytes.HasPrefix(bytes.TrimSpace(line), []byte("[")) {
		return errors.New("found a JSON array: write one object per line instead, as jq -c '.[]' does")
	}
	return nil
}

// PlainValue converts a YAML node to the Go value of the equivalent JSON. Values that look like dates stay
// strings.
func PlainValue(node *yaml.Node) (any, error) {
	switch node.Kind {
	case yaml.MappingNode:
		values := make(map[string]any, len(node.Content)/2)
		for i := 0; i+1 < len(node.Content); i += 2 {
			key := node.Content[i].Value
			if _, ok := values[key]; ok {
				return nil, fmt.Errorf("%s is listed twice", key)
			}
			value, err := PlainValue(node.Content[i+1])
			if err != nil {
				return nil, err
			}
			values[key] = value
		}
		return values, nil
	case yaml.SequenceNode:
		values := make([]any, len(node.Content))
		for i, item := range node.Content {
			value, err := PlainValue(item)
			if err != nil {
				return nil, err
			}
			values[i] = value
		}
		return values, nil
	case yaml.ScalarNode:
		return plainScalar(node)
	}
	return nil, errors.New("YAML anchors and aliases are not supported")
}

func plainScalar(node *yaml.Node) (value any, err error) {
	switch node.ShortTag() {
	case "!!int", "!!float", "!!bool", "!!null":
		err = node.Decode(&value)
		return value, err
	}
	return node.Value, nil
}

// PlaceInMessage matches the prefix of a protojson error. Its position refers to JSON that was generated from the
// user's input, so it is of no use to the user.
var PlaceInMessage = regexp.MustCompile(`^proto:[\s\x{a0}]+(\(line [0-9:]+\): )?`)
