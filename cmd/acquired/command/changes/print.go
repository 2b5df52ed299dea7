package changes

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// printChange adds a line of text or JSON, or a YAML document.
func printChange(out *bytes.Buffer, format cli.Format, change *pb.FeedChange) error {
	answer := cli.Answer{Message: change.ProtoReflect()}
	switch format {
	case cli.FormatJSON:
		encoder := json.NewEncoder(out)
		encoder.SetEscapeHTML(false)
		return encoder.Encode(answer)
	case cli.FormatYAML:
		out.WriteString("---\n")
		return cli.WriteYAML(out, answer)
	}
	columns := []string{cli.Number(change.Index), cli.FormatTime(change.UnixNanos), change.Kind, change.Action, change.Key, summaryOf(change)}
	out.WriteString(cli.Printable(joinNonEmpty(columns, "  ")) + "\n")
	return nil
}

// summaryOf returns the main facts of a change's record, or "" if it has none.
func summaryOf(change *pb.FeedChange) string {
	var words []string
	switch {
	case change.Setting != nil:
		words = []string{change.Setting.Kind, change.Setting.Name}
		if change.Action == "change" {
			for _, field := range change.Setting.Fields {
				words = append(words, fmt.Sprintf("(%s: %s -> %s)", field.Name, cmp.Or(field.Before, "none"), cmp.Or(field.After, "none")))
			}
		}
		words = append(words, "by", change.By)
	case change.Journal != nil:
		e := change.Journal
		return fmt.Sprintf("%s of %s %s from %s to %s", e.Kind, e.Amount, e.Asset, e.Debit, e.Credit)
	case change.Usage != nil:
		words = []string{change.Usage.Id, change.Usage.Project, change.Usage.Resource}
		for _, q := range change.Usage.Quantities {
			words = append(words, q.Name+"="+q.Quantity)
		}
	case change.Job != nil:
		words = []string{change.Job.Queue, change.Job.Project, change.Job.Name}
	case change.Erasure != nil:
		return change.Erasure.Alias
	}
	return joinNonEmpty(words, " ")
}

func joinNonEmpty(parts []string, separator string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}
