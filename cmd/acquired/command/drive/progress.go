package drive

import (
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/time/rate"

	"acquired/client/drive"
	"acquired/cmd/acquired/cli"
	"acquired/server/shared/textfile"
)

// transferFlags are shared by put and get.
type transferFlags struct {
	globals  *cli.Globals
	parallel uint8
	retryFor time.Duration
}

const (
	clearLine = "\r\x1b[K"
	// retryNoticeInterval spaces the warnings about a store that is down.
	retryNoticeInterval = 30 * time.Second
)

func (f *transferFlags) register(g *cli.Globals, cmd *cobra.Command) {
	f.globals = g
	cmd.Flags().Uint8Var(&f.parallel, "parallel", 16, "how many requests to send at a time")
	cli.DurationVar(cmd.Flags(), &f.retryFor, "retry-for", 2*time.Minute, "how long to wait for a store that is down")
}

func (f *transferFlags) options(cmd *cobra.Command) drive.Options {
	file, _, _ := f.globals.AwaitContextFile(cmd.Context()) // the client was connected with it
	options := drive.Options{Parallel: int(f.parallel), RetryFor: f.retryFor, Cluster: file.Cluster, GetCA: file.FollowCA()}
	if f.globals.Output == cli.FormatJSON {
		return options
	}
	notices, stderr := &rate.Sometimes{Interval: retryNoticeInterval}, cmd.ErrOrStderr()
	options.Retrying = func(err error) {
		notices.Do(func() {
			if cli.IsTerminal(stderr) {
				fmt.Fprint(stderr, clearLine)
			}
			fmt.Fprintf(stderr, "warning: %v; retrying for up to %s\n", err, f.retryFor)
		})
	}
	return options
}

// start returns the options of a transfer, and shows a progress bar on a terminal until stop is called.
func (f *transferFlags) start(cmd *cobra.Command, total uint64) (options drive.Options, stop func()) {
	options = f.options(cmd)
	if !cli.IsTerminal(cmd.ErrOrStderr()) || total == 0 {
		return options, func() {}
	}
	var done atomic.Int64
	options.Progress = func(bytes int64) { done.Add(bytes) }
	finished, cleared := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(cleared)
		showProgress(cmd.ErrOrStderr(), &done, total, finished)
	}()
	return options, func() {
		close(finished)
		<-cleared
	}
}

func showProgress(w io.Writer, done *atomic.Int64, total uint64, finished <-chan struct{}) {
	ticker, began := time.NewTicker(250*time.Millisecond), time.Now()
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			fmt.Fprint(w, clearLine, progressLine(uint64(done.Load()), total, time.Since(began)))
		case <-finished:
			fmt.Fprint(w, clearLine)
			return
		}
	}
}

// progressLine fits into 80 columns.
func progressLine(done, total uint64, elapsed time.Duration) string {
	const width = 20
	total = max(total, done, 1)
	full := int(float64(done) / float64(total) * width)
	line := fmt.Sprintf("[%s%s] %s of %s", strings.Repeat("=", full), strings.Repeat(" ", width-full), textfile.FormatSize(done), textfile.FormatSize(total))
	if done == 0 {
		return line
	}
	speed := float64(done) / elapsed.Seconds()
	left := time.Duration(min(float64(total-done)/speed, 1e6)) * time.Second
	return fmt.Sprintf("%s, %s/s, %s left", line, textfile.FormatSize(uint64(speed)), left)
}

// transferred is the result of put and get.
type transferred struct {
	Files     int    `json:"files"`
	Bytes     uint64 `json:"bytes"`
	Unchanged int    `json:"unchanged"`
	// Deleted counts the files that put --delete moved to the trash.
	Deleted uint64 `json:"deleted,omitempty"`
	// Version is set if one file was transferred.
	Version  string `json:"version,omitempty"`
	verb, to string
}

func resultOf(verb, to string, s drive.Summary) transferred {
	t := transferred{Files: s.Files, Bytes: s.Bytes, Unchanged: s.Unchanged, verb: verb, to: cli.Printable(to)}
	if s.Files == 1 {
		t.Version = s.Version
	}
	return t
}

func (t transferred) Table(w io.Writer) {
	fmt.Fprintf(w, "%s %s (%s) to %s", t.verb, cli.Count(t.Files, "file"), textfile.FormatSize(t.Bytes), t.to)
	if t.Version != "" {
		fmt.Fprintf(w, ", version %s", t.Version)
	}
	if t.Unchanged > 0 {
		fmt.Fprintf(w, "; %d unchanged", t.Unchanged)
	}
	if t.Deleted > 0 {
		fmt.Fprintf(w, "; %d to the trash", t.Deleted)
	}
	fmt.Fprintln(w)
}
