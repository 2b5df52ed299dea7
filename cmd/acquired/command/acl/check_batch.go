package acl

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"acquired/client"
	"acquired/cmd/acquired/cli"
	fsmacl "acquired/fsm/acl"
	"acquired/fsm/core/command"
	"acquired/fsm/core/path"
	pb "acquired/proto/acquired/v1"
)

// This file has "acl check --batch", which reads one permission check (a question) per line, and prints the results in
// the same order.

const (
	// checkWindow is the number of questions that are buffered before they are answered.
	checkWindow = 10_000
	// checkCalls limits the number of concurrent requests.
	checkCalls = 16
	// maxQuestionLine is the maximum length of an input line, in bytes.
	maxQuestionLine = 64 << 10
)

// normalise validates the operation, path and principal of a check, and rewrites them in canonical form.
func (c *checked) normalise() error {
	o, err := command.ParseOperation(c.Operation)
	if err != nil {
		return err
	}
	c.Operation = o.String()
	p, err := path.Parse(c.Path)
	if err != nil {
		return err
	}
	c.Path = string(p)
	if c.Principal == "" {
		return nil
	}
	principal, err := path.Parse(c.Principal)
	c.Principal = string(principal)
	return err
}

// question is a line of a batch.
type question struct {
	line int
	checked
}

func decodeQuestion(line []byte) (checked, error) {
	if err := cli.CheckLine(line); err != nil {
		return checked{}, err
	}
	var q struct {
		Principal string `json:"principal"`
		Operation string `json:"operation"`
		Path      string `json:"path"`
	}
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&q); err != nil {
		return checked{}, err
	}
	if decoder.More() {
		return checked{}, errors.New("expected one JSON value, but found more")
	}
	c := checked{Principal: q.Principal, Operation: q.Operation, Path: q.Path}
	return c, c.normalise()
}

func checkBatch(g *cli.Globals, cmd *cobra.Command, name string) error {
	in, title, closeInput, err := cli.OpenInput(cmd.InOrStdin(), name)
	if err != nil {
		return err
	}
	defer closeInput()
	c, err := g.Connect(cmd.Context())
	if err != nil {
		return err
	}
	defer c.Close()
	b := &batchChecker{client: c, name: title, out: cmd.OutOrStdout()}
	return b.run(cmd.Context(), in)
}

// batchChecker buffers questions in a window, and answers the whole window at once.
type batchChecker struct {
	client *client.Client
	// name identifies the input in error messages.
	name   string
	out    io.Writer
	window []question
}

// run reads and answers all questions. At an invalid line it answers the preceding questions, and returns an error.
func (b *batchChecker) run(ctx context.Context, in io.Reader) error {
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, maxQuestionLine)
	line := 0
	for lines.Scan() {
		line++
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		c, err := decodeQuestion(lines.Bytes())
		if err != nil {
			return cmp.Or(b.flush(ctx), cli.Usage("%s, line %d: %w", b.name, line, err))
		}
		b.window = append(b.window, question{line, c})
		if len(b.window) < checkWindow {
			continue
		}
		if err := b.flush(ctx); err != nil {
			return err
		}
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return cmp.Or(b.flush(ctx), cli.Usage("%s, line %d: the line is longer than %d bytes", b.name, line+1, maxQuestionLine))
	case err != nil:
		return cmp.Or(b.flush(ctx), cli.Usage("read %s: %w", b.name, err))
	}
	return b.flush(ctx)
}

// flush answers and prints the questions of the window.
func (b *batchChecker) flush(ctx context.Context) error {
	groups := make(map[string][]*question)
	var principals []string
	for i := range b.window {
		q := &b.window[i]
		if groups[q.Principal] == nil {
			principals = append(principals, q.Principal)
		}
		groups[q.Principal] = append(groups[q.Principal], q)
	}
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(checkCalls)
	for _, principal := range principals {
		questions := groups[principal]
		calls.Go(func() error {
			if err := b.answer(ctx, principal, questions); err != nil {
				return fmt.Errorf("%s, line %d: %w", b.name, questions[0].line, cli.HintRead(err))
			}
			return nil
		})
	}
	if err := calls.Wait(); err != nil {
		return err
	}
	return b.print()
}

// print prints the questions of the window, and empties it.
func (b *batchChecker) print() error {
	buffered := bufio.NewWriter(b.out)
	encoder := json.NewEncoder(buffered)
	encoder.SetEscapeHTML(false)
	for _, q := range b.window {
		if err := encoder.Encode(q.checked); err != nil {
			return err
		}
	}
	b.window = b.window[:0]
	return buffered.Flush()
}

// answer fills in the results of one principal's questions, with as few requests as possible.
func (b *batchChecker) answer(ctx context.Context, principal string, questions []*question) error {
	var paths, operations []string
	at := make(map[string]int, len(questions))
	for _, q := range questions {
		if !slices.Contains(operations, q.Operation) {
			operations = append(operations, q.Operation)
		}
		if _, ok := at[q.Path]; !ok {
			at[q.Path] = len(paths)
			paths = append(paths, q.Path)
		}
	}
	var allowed []uint32
	var visible []bool
	reasons := make(map[string]string) // by path
	for part := range slices.Chunk(paths, fsmacl.MaxChecks/len(operations)) {
		answer, err := b.client.Acl.CheckMany(ctx, &pb.CheckManyRequest{Principal: principal, Paths: part, Operations: operations})
		if err != nil {
			return err
		}
		for i := range min(len(answer.Reasons), len(part)) {
			reasons[part[i]] = answer.Reasons[i]
		}
		allowed, visible = append(allowed, answer.Allowed...), append(visible, answer.Visible...)
	}
	if len(allowed) != len(paths) || len(visible) != len(paths) {
		return fmt.Errorf("asked about %d paths, but the cluster returned %d results", len(paths), len(allowed))
	}
	for _, q := range questions {
		i := at[q.Path]
		// Each path has a bit mask, with one bit for each requested operation.
		q.Allowed = allowed[i]&(1<<slices.Index(operations, q.Operation)) != 0
		q.Visible = visible[i]
		q.Reason = reasons[q.Path]
	}
	return nil
}
