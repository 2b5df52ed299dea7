package centre_test

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"acquired/jepsen/estate"
	"acquired/jepsen/internal/centre"
)

const (
	createTable = `create unlogged table job (id bigint not null, ended timestamp not null, billing bigint not null,
		account text collate "C" not null, login text collate "C" not null, partition text collate "C" not null)`
	// The rows are in the order of their ends, and the index covers all three queries.
	createIndex = `create index on job (ended) include (account, login, billing)`
	// Without these, the planner expects a group for each job, and sorts them all.
	createStatistics = `create statistics job_days on (ended::date) from job`

	comparisonRuns = 7
)

// compareWithPostgres compares the time until a connected client has the whole answer. It must run
// before any task that adds or changes jobs.
func (b *benchmark) compareWithPostgres(t *testing.T) {
	estate.Need(t, "psql", "pg_config")
	s := b.full()
	postgres := estate.New(t).Start("postgres.sh")
	runSQL(t, postgres, jobsAsCSV(s.Centre), createTable, "copy job from stdin csv", createIndex, createStatistics, "vacuum (freeze, analyze) job")
	for _, g := range groupingsOf(s.Centre) {
		if !b.selected.MatchString(g.name) {
			continue
		}
		want, theirs := groupInPostgres(t, postgres, g, "set jit = on")
		_, withoutJIT := groupInPostgres(t, postgres, g, "set jit = off")
		if withoutJIT.median() < theirs.median() {
			theirs = withoutJIT
		}
		var ours samples
		for range comparisonRuns {
			began := time.Now()
			got := s.report(t, g)
			ours = append(ours, time.Since(began))
			compareSums(t, g.name, got, want)
		}
		speedup := float64(theirs.median()) / float64(ours.median())
		b.printFigure(speedup < minSpeedup, "%7.1f ms (first %6.1f) | PostgreSQL %7.1f ms %5.1fx | %s, %d rows",
			milliseconds(ours.median()), milliseconds(ours[0]), milliseconds(theirs.median()), speedup, g.name, len(want))
	}
}

func jobsAsCSV(c centre.Centre) io.Reader {
	var rows bytes.Buffer
	for _, jobs := range c.JobsByDay() {
		for _, j := range jobs {
			ended := time.Unix(j.End, 0).UTC().Format(time.DateTime)
			fmt.Fprintf(&rows, "%d,%s,%d,%s,%s,%s\n", j.ID, ended, j.BillingSeconds(), centre.Account(j.Project), centre.Login(j.User), j.Partition)
		}
	}
	return &rows
}

// groupInPostgres repeats a query in one session, and returns its answer and the times that psql measured.
func groupInPostgres(t *testing.T, postgres *estate.Server, g grouping, setting string) (sums, samples) {
	query := fmt.Sprintf("select %s, count(*), sum(billing) / %d from job where ended >= '%s' and ended < '%s' group by 1 order by 1",
		g.sql, centre.BillingPerUnit, g.from.Format(time.DateOnly), g.until.Format(time.DateOnly))
	statements := []string{setting, `\timing on`}
	for range comparisonRuns {
		statements = append(statements, query)
	}
	result := make(sums)
	var times samples
	for line := range strings.Lines(runSQL(t, postgres, nil, statements...)) {
		fields := strings.Fields(line)
		if fields[0] == "Time:" {
			elapsed, err := time.ParseDuration(fields[1] + "ms")
			check(t, err)
			times = append(times, elapsed)
			continue
		}
		var key string
		var row sum
		_, err := fmt.Sscan(line, &key, &row.Jobs, &row.Amount)
		check(t, err)
		result[key] = row
	}
	return result, times
}

func runSQL(t *testing.T, postgres *estate.Server, input io.Reader, statements ...string) string {
	args := []string{"--no-psqlrc", "--quiet", "--tuples-only", "--no-align", "--field-separator= ", "--set=ON_ERROR_STOP=1"}
	for _, statement := range statements {
		args = append(args, "--command", statement)
	}
	cmd := postgres.Command("psql", args...)
	cmd.Stdin = input
	output, err := outputOf(cmd)
	check(t, err)
	return string(output)
}
