// Spicedb measures permission checks and listings beside SpiceDB on PostgreSQL, and prints a Markdown
// table. docs/contribute/benchmarks.md describes the method. It is a separate module, so that no other module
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
	"strings"
	"syscall"
	"time"

	"acquired/jepsen/versus/internal/harness"
)

// settings are the flags.
type settings struct {
	acquired, spicedb, postgres string
	scale                       float64
	rounds                      int
	duration                    time.Duration
	basePort                    int
}

func main() {
	var s settings
	flag.StringVar(&s.acquired, "acquired", "acquired", "the acquired binary")
	flag.StringVar(&s.spicedb, "spicedb", "spicedb", "the SpiceDB binary")
	flag.StringVar(&s.postgres, "postgres", "/usr/lib/postgresql/15/bin", "the folder with PostgreSQL's binaries")
	flag.Float64Var(&s.scale, "scale", 1, "multiplies the 3,000 users, 400 groups and 100,000 files")
	flag.IntVar(&s.rounds, "rounds", 3, "how often to measure each figure")
	flag.DurationVar(&s.duration, "duration", 20*time.Second, "the length of each measurement")
	flag.IntVar(&s.basePort, "base-port", 7600, "the first of 30 ports on loopback")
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
	for _, program := range []*string{&s.acquired, &s.spicedb} {
		found, err := exec.LookPath(*program)
		if err != nil {
			return err
		}
		if *program, err = filepath.Abs(found); err != nil {
			return err
		}
	}
	return nil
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
	ours, err := startAcquired(ctx, s, servers, w)
	if err != nil {
		return servers.Explain("start acquired", err)
	}
	defer ours.close()
	store, err := startPostgres(ctx, s, database)
	if err != nil {
		return err
	}
	theirs, err := startSpiceDB(ctx, s, servers, store, w)
	if err != nil {
		return servers.Explain("start SpiceDB", err)
	}
	defer theirs.close()
	rates, err := measureAll(ctx, s, w, [2]side{ours, theirs})
	if err != nil {
		return err
	}
	printTable(s, w, rates)
	return nil
}

func printTable(s settings, w *world, rates [][2][]float64) {
	fmt.Printf("Calls per second with %s, as the median of %d runs of %s:\n\n", w, s.rounds, s.duration)
	fmt.Println("| | callers | acquired | SpiceDB | ratio |")
	fmt.Println("| --- | ---: | ---: | ---: | ---: |")
	for i, r := range rows {
		ours, theirs := harness.Median(rates[i][0]), harness.Median(rates[i][1])
		fmt.Printf("| %s | %d | %.0f | %.0f | %.1f× |\n", r.title(), r.callers, ours, theirs, ours/theirs)
	}
}
