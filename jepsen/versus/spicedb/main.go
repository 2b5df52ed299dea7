// Spicedb measures permission checks and listings beside SpiceDB on PostgreSQL, and prints Markdown
// tables. docs/contribute/benchmarks.md describes the method. It is a separate module, so that no other module
// needs SpiceDB's client.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"acquired/jepsen/versus/internal/harness"
)

// settings are the flags.
type settings struct {
	acquired, spicedb, postgres string
	// previous is another build of acquired, or empty.
	previous   string
	scale      float64
	rounds     int
	duration   time.Duration
	basePort   int
	system     string
	rows, skip *regexp.Regexp
}

func main() {
	var s settings
	flag.StringVar(&s.acquired, "acquired", "acquired", "the acquired binary")
	flag.StringVar(&s.previous, "previous", "", "another build of acquired to compare with")
	flag.StringVar(&s.spicedb, "spicedb", "spicedb", "the SpiceDB binary")
	flag.StringVar(&s.postgres, "postgres", "/usr/lib/postgresql/15/bin", "the folder with PostgreSQL's binaries")
	flag.Float64Var(&s.scale, "scale", 1, "multiplies the 3,000 users, 400 groups, 100,000 files and 100,000 grants")
	flag.IntVar(&s.rounds, "rounds", 3, "how often to measure each figure")
	flag.DurationVar(&s.duration, "duration", 20*time.Second, "the length of each measurement")
	flag.IntVar(&s.basePort, "base-port", 7600, "the first of 60 ports on loopback")
	flag.StringVar(&s.system, "system", "both", "what to measure: acquired, spicedb or both")
	flag.Func("rows", "measure only the rows whose title matches this `regexp`, such as grants", func(text string) (err error) {
		s.rows, err = regexp.Compile(text)
		return err
	})
	flag.Func("skip", "leave out the rows whose title matches this `regexp`", func(text string) (err error) {
		s.skip, err = regexp.Compile(text)
		return err
	})
	flag.Parse()
	if err := s.resolve(); err != nil {
		log.Fatal(err)
	}
	if err := run(s); err != nil {
		log.Fatal(err)
	}
}

// resolve validates the flags, and makes paths absolute, because servers run in their own folders.
func (s *settings) resolve() error {
	if !(s.scale >= 0.01 && s.scale <= 100) {
		return fmt.Errorf("-scale is %g, and must be from 0.01 to 100", s.scale)
	}
	if s.rounds < 1 || s.duration < 10*time.Millisecond {
		return errors.New("-rounds must be at least 1, and -duration at least 10ms")
	}
	if len(s.selected(roleRows))+len(s.selected(grantRows)) == 0 {
		return errors.New("-rows and -skip leave no row to measure")
	}
	if s.previous != "" {
		if s.system == "spicedb" {
			return errors.New("-previous cannot be combined with -system spicedb")
		}
		if err := findProgram(&s.previous); err != nil {
			return err
		}
	}
	switch s.system {
	case "acquired":
		return findProgram(&s.acquired)
	case "spicedb":
		return findProgram(&s.spicedb)
	case "both":
		return errors.Join(findProgram(&s.acquired), findProgram(&s.spicedb))
	}
	return fmt.Errorf("-system is %q, and must be acquired, spicedb or both", s.system)
}

func findProgram(program *string) error {
	found, err := exec.LookPath(*program)
	if err != nil {
		return err
	}
	*program, err = filepath.Abs(found)
	return err
}

// selected returns the rows that -rows and -skip leave.
func (s *settings) selected(all []row) (rows []row) {
	for _, r := range all {
		isWanted := s.rows == nil || s.rows.MatchString(r.title())
		isSkipped := s.skip != nil && s.skip.MatchString(r.title())
		if isWanted && !isSkipped {
			rows = append(rows, r)
		}
	}
	return rows
}

// clearConfiguration keeps the servers from inheriting the settings of others on this machine.
func clearConfiguration() (err error) {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		for _, prefix := range []string{"ACQUIRED_", "SPICEDB_", "PG", "OTEL_", "NOTIFY_SOCKET", "GOGC", "GOMEMLIMIT"} {
			if strings.HasPrefix(name, prefix) {
				err = errors.Join(err, os.Unsetenv(name))
			}
		}
	}
	return err
}

func run(s settings) (err error) {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if err := clearConfiguration(); err != nil {
		return err
	}
	database, err := harness.NewProcesses()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, database.Stop()) }()
	servers, err := harness.NewProcesses()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, servers.Stop()) }()

	w := newWorld(s.scale)
	log.Printf("loading %s", w)
	var sides []side
	if s.system != "spicedb" {
		ours, err := startAcquired(ctx, build{"acquired", s.acquired, s.basePort}, servers, w)
		if err != nil {
			return servers.Explain("start acquired", err)
		}
		defer ours.close()
		sides = append(sides, ours)
	}
	if s.previous != "" {
		previous, err := startAcquired(ctx, build{"previous", s.previous, s.basePort + portsPerBuild}, servers, w)
		if err != nil {
			return servers.Explain("start the previous build", err)
		}
		defer previous.close()
		sides = append(sides, previous)
	}
	if s.system != "acquired" {
		store, err := startPostgres(ctx, s, database)
		if err != nil {
			return err
		}
		theirs, err := startSpiceDB(ctx, s, servers, store, w)
		if err != nil {
			return servers.Explain("start SpiceDB", err)
		}
		defer theirs.close()
		sides = append(sides, theirs)
	}
	if err := compareRoles(ctx, s, w, sides); err != nil {
		return err
	}
	return compareGrants(ctx, s, w, sides)
}

// compareRoles measures and prints the rows without grants.
func compareRoles(ctx context.Context, s settings, w *world, sides []side) error {
	t := table{contents: w.String(), rows: s.selected(roleRows), sides: sides}
	if len(t.rows) == 0 {
		return nil
	}
	if err := t.measure(ctx, s, w); err != nil {
		return err
	}
	t.print(s)
	return nil
}

// compareGrants loads the grants, and measures and prints their rows.
func compareGrants(ctx context.Context, s settings, w *world, sides []side) error {
	rows := s.selected(grantRows)
	if len(rows) == 0 {
		return nil
	}
	w.addGrants()
	for _, side := range sides {
		log.Printf("%s: loading %d grants", side, len(w.grants.all))
		if err := side.loadGrants(ctx, w); err != nil {
			return fmt.Errorf("load grants into %s: %w", side, err)
		}
	}
	contents := fmt.Sprintf("%s, and %d grants to single users", w, len(w.grants.all))
	t := table{contents: contents, rows: rows, sides: sides, showsWrites: true}
	if err := t.measure(ctx, s, w); err != nil {
		return err
	}
	fmt.Println()
	t.print(s)
	return nil
}
