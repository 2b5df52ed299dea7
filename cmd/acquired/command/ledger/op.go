package ledger

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
)

// MaxSteps is the maximum number of steps in one op.
const MaxSteps = 1000

// opResult is the output of "ledger op".
type opResult struct {
	// Index is the log index at which the op took effect. For a retry, it is the original index.
	Index uint64 `json:"index"`
	// Results has one element per step.
	Results []stepResult `json:"results" csv:"rows"`
}

func (o opResult) Table(w io.Writer) {
	cli.Row(w, "INDEX", "STEP", "ID", "AMOUNT", "EXISTING", "HASH")
	for _, r := range o.Results {
		cli.Row(w, cli.Number(r.Index), r.Step, cli.OrDash(r.ID), cli.OrDash(r.Amount), cli.YesNo(r.Existing), cli.OrDash(r.Hash))
	}
}

func opCommand(g *cli.Globals) *cobra.Command {
	var request cli.RequestFlag
	cmd := &cobra.Command{
		Use:   "op FILE",
		Short: "Apply a list of steps atomically",
		Long: `op applies steps in order, atomically, and prints the result of each. FILE is a YAML list of
steps, or has one JSON step per line; "-" is standard input. Steps use the API's field names:

  - guard: {balance: {account: /account/a, at_least: 100.00}}
  - hold: {id: h1, debit: /account/a, credit: /account/b, amount: 10.00, lifetime_seconds: 3600}
  - transfer: {id: t1, debit: /account/a, credit: /account/c, amount: 0.50}

Every step except a guard needs an id, so retrying an op is safe.`,
		Example: "  acquired ledger op steps.yaml",
		Args:    cli.Arguments(1, 1, "FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			steps, err := ReadSteps(cmd.InOrStdin(), args[0])
			if err != nil {
				return err
			}
			return g.Ask(cmd, func(ctx context.Context, c *client.Client) (cli.Shape, error) {
				index, results, err := sendOp(&request, ctx, c, true, steps...)
				return opResult{Index: index, Results: results}, err
			})
		},
	}
	request.Register(cmd.Flags())
	return cmd
}

// ReadSteps reads the steps of an op from a YAML list or from JSON lines. The name "-" means standard input.
func ReadSteps(in io.Reader, name string) ([]*pb.Step, error) {
	content, err := readOp(in, name)
	if err != nil {
		return nil, err
	}
	if name == "-" {
		name = "standard input"
	}
	read := parseYAMLSteps
	if bytes.HasPrefix(bytes.TrimSpace(content), []byte("{")) {
		read = parseJSONSteps
	}
	steps, err := read(content, name)
	switch {
	case err != nil:
		return nil, err
	case len(steps) == 0:
		return nil, cli.Usage("%s has no steps", name)
	case len(steps) > MaxSteps:
		return nil, cli.Usage("too many steps in %s: %d given, and the limit is %d", name, len(steps), MaxSteps)
	}
	return steps, nil
}

// maxOpFile is the size limit of an op's file in bytes. No request can be larger.
const maxOpFile = 16 << 20

// readOp returns the content of a file of steps. It counts the steps as it reads, so that it stops early if the
// input is too large or has too many steps.
func readOp(in io.Reader, name string) ([]byte, error) {
	text, title, closeInput, err := cli.OpenInput(in, name)
	if err != nil {
		return nil, err
	}
	defer closeInput()
	var content []byte
	var stepPrefix []byte // how each step starts; nil until the first step
	steps := 0
	lines := bufio.NewReader(io.LimitReader(text, maxOpFile+1))
	for lineNumber := 1; ; lineNumber++ {
		line, err := lines.ReadBytes('\n')
		content = append(content, line...)
		if len(content) > maxOpFile {
			return nil, cli.Usage("%s is too large: the limit for an op is %d bytes", title, maxOpFile)
		}
		if stepPrefix == nil && !preambleLine.Match(line) {
			stepPrefix = stepStart.FindSubmatch(line)[1]
		}
		if len(stepPrefix) > 0 && bytes.HasPrefix(line, stepPrefix) {
			steps++
		}
		switch {
		case steps > MaxSteps:
			return nil, cli.Usage("%s, line %d: too many steps: the limit is %d", title, lineNumber, MaxSteps)
		case errors.Is(err, io.EOF):
			return content, nil
		case err != nil:
			return nil, cli.Usage("read %s: %w", title, err)
		}
	}
}

var (
	// preambleLine matches a line that may precede the first step: a blank, a comment or a YAML directive or
	// marker.
	preambleLine = regexp.MustCompile(`^(\s*(#.*)?|---.*|%.*)\s*$`)
	// stepStart captures the start of the first step, which every other step repeats. In a YAML list, the other
	// lines of a step are indented further. The capture is empty for a list in brackets.
	stepStart = regexp.MustCompile(`^( *- |{|)`)
)

// parseJSONSteps parses one JSON step per line, and skips blank lines.
func parseJSONSteps(content []byte, name string) (steps []*pb.Step, err error) {
	lines := bufio.NewScanner(bytes.NewReader(content))
	lines.Buffer(nil, len(content)+1)
	for line := 1; lines.Scan(); line++ {
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		step := &pb.Step{}
		if err = decodeJSON(lines.Bytes(), step); err == nil {
			err = checkStep(step)
		}
		if err != nil {
			return nil, cli.Usage("%s, line %d: %w", name, line, err)
		}
		steps = append(steps, step)
	}
	return steps, lines.Err()
}

// parseYAMLSteps parses a YAML list of steps.
func parseYAMLSteps(content []byte, name string) ([]*pb.Step, error) {
	list, err := parseSingleDocument(content)
	if err != nil {
		return nil, cli.Usage("%s: %w", name, err)
	}
	if list == nil {
		return nil, nil
	}
	if list.Kind != yaml.SequenceNode {
		return nil, cli.Usage("%s is neither a YAML list of steps nor lines of JSON", name)
	}
	steps := make([]*pb.Step, len(list.Content))
	for i, item := range list.Content {
		steps[i] = &pb.Step{}
		if err := decodeYAML(item, steps[i]); err != nil {
			return nil, cli.Usage("%s, line %d: %w", name, item.Line, err)
		}
		if err := checkStep(steps[i]); err != nil {
			return nil, cli.Usage("%s, line %d: %w", name, item.Line, err)
		}
	}
	return steps, nil
}

// parseSingleDocument returns the root node of a YAML file, or nil if the file is empty. It rejects a second
// document, which would otherwise be silently ignored.
func parseSingleDocument(content []byte) (*yaml.Node, error) {
	var document, second yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(content))
	switch err := decoder.Decode(&document); {
	case errors.Is(err, io.EOF):
		return nil, nil
	case err != nil:
		return nil, cli.DescribeYAML(err)
	}
	switch err := decoder.Decode(&second); {
	case err == nil:
		return nil, fmt.Errorf("line %d: a second YAML document starts here, but an op must be a single list", second.Line)
	case !errors.Is(err, io.EOF):
		return nil, cli.DescribeYAML(err)
	}
	return document.Content[0], nil
}

// decodeYAML decodes a YAML node into a message, by converting it to JSON.
func decodeYAML(node *yaml.Node, message proto.Message) error {
	numbersToStrings(node)
	value, err := cli.PlainValue(node)
	if err != nil {
		return err
	}
	encoded, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return decodeJSON(encoded, message)
}

// numbersToStrings retags the numbers in a node as strings, so that amounts keep their exact digits. Numeric
// fields of the API also accept strings.
func numbersToStrings(node *yaml.Node) {
	switch node.ShortTag() {
	case "!!int", "!!float":
		node.Tag = "!!str"
	}
	for _, child := range node.Content {
		numbersToStrings(child)
	}
}

// decodeJSON decodes JSON into a message. Its errors name fields as the documentation does.
func decodeJSON(encoded []byte, message proto.Message) error {
	if err := protojson.Unmarshal(encoded, message); err != nil {
		text := cli.PlaceInMessage.ReplaceAllString(err.Error(), "")
		return errors.New(invalidFieldError.ReplaceAllStringFunc(text, toSnakeCase))
	}
	return nil
}

// invalidFieldError matches the part of a protojson error that names a field in camel case.
var invalidFieldError = regexp.MustCompile(`^invalid value for \S+ field [a-zA-Z]+`)

// toSnakeCase converts a JSON name such as "upTo" to the documented name, "up_to".
func toSnakeCase(name string) string {
	return capitalLetter.ReplaceAllStringFunc(name, func(letter string) string { return "_" + strings.ToLower(letter) })
}

var capitalLetter = regexp.MustCompile(`[A-Z]`)

// checkStep rejects an empty step, and a step without an id, which a retry would apply twice. Guards need no id.
func checkStep(step *pb.Step) error {
	name, id := stepNameAndID(step)
	switch {
	case name == "":
		return errors.New("not a valid step: expected one of " + strings.Join(stepNames(), ", "))
	case id == "" && step.GetGuard() == nil:
		return errors.New("id is required, so that a retry does not apply the op twice")
	}
	return nil
}

// stepNames returns the API's names for all types of step.
func stepNames() (names []string) {
	fields := (&pb.Step{}).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		names = append(names, string(fields.Get(i).Name()))
	}
	return names
}
