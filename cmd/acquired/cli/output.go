package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"text/tabwriter"

	"go.yaml.in/yaml/v3"
)

// Format is a form of output.
type Format string

const (
	FormatTable Format = "table"
	FormatJSON  Format = "json"
	FormatYAML  Format = "yaml"
)

// Shape is what a command prints. Its JSON names are part of the API; the
// table is for people and may change.
type Shape interface {
	Table(w io.Writer)
}

// Show prints s in the form.
func (f Format) Show(w io.Writer, s Shape) error {
	if said, ok := s.(sentence); ok && f != FormatTable {
		s = said.data
	}
	switch f {
	case FormatJSON:
		return WriteJSON(w, s)
	case FormatYAML:
		return WriteYAML(w, s)
	case FormatCSV:
		return writeCSV(w, s)
	}
	aligned := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	s.Table(aligned)
	return aligned.Flush()
}

// WriteJSON writes a value as indented JSON.
func WriteJSON(w io.Writer, value any) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	return encoder.Encode(value)
}

// WriteYAML goes by way of JSON, so that both have the same names in the same
// order.
func WriteYAML(w io.Writer, value any) error {
	var encoded bytes.Buffer
	if err := WriteJSON(&encoded, value); err != nil {
		return err
	}
	var document yaml.Node
	if err := yaml.Unmarshal(encoded.Bytes(), &document); err != nil {
		return err
	}
	if err := plain(&document); err != nil {
		return err
	}
	encoder := yaml.NewEncoder(w)
	encoder.SetIndent(2)
	if err := encoder.Encode(&document); err != nil {
		return err
	}
	return encoder.Close()
}

// plain takes the braces and quotes of JSON off a node. Quotes stay where YAML
// needs them, and empty lists and maps keep their braces: they have no other form.
func plain(node *yaml.Node) error {
	switch {
	case node.Kind == yaml.ScalarNode && node.Tag == "!!str":
		var quoted yaml.Node
		if err := quoted.Encode(node.Value); err != nil {
			return err
		}
		node.Style = quoted.Style
	case len(node.Content) > 0:
		node.Style = 0
	}
	for _, child := range node.Content {
		if err := plain(child); err != nil {
			return err
		}
	}
	return nil
}

// Row prints the cells of a table, or the name and the value of a fact.
func Row(w io.Writer, cells ...string) {
	for i, cell := range cells {
		if i > 0 {
			fmt.Fprint(w, "\t")
		}
		fmt.Fprint(w, cell)
	}
	fmt.Fprintln(w)
}

// OrDash is for a cell that would be empty.
func OrDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// Number gives a number as a cell.
func Number(n uint64) string { return strconv.FormatUint(n, 10) }

// YesNo gives a fact as a cell.
func YesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// Described gives the elements of an answer as they are printed.
func Described[T, S any](all []T, describe func(T) S) []S {
	printed := make([]S, len(all))
	for i, one := range all {
		printed[i] = describe(one)
	}
	return printed
}

// Written is the result of a write that returns only its index. Wrap it in Say.
type Written struct {
	// Index is the log position at which the write took effect.
	Index uint64 `json:"index"`
}

func (a Written) Table(w io.Writer) { Row(w, "Done") }
