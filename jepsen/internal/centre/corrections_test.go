package centre_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"acquired/jepsen/internal/centre"
	pb "acquired/proto/acquired/v1"
)

// corrections run in this order. Each group has a name, by which it can run without the others.
var corrections = []struct {
	name  string
	role  role
	lines []string
}{
	{"cap", manager, []string{"project cap set BUSY 90000000 --start YEAR-01"}},
	{"cap", wideManager, []string{"project cap set WIDE 900000 --start YEAR-15"}},
	{"grant", admin, []string{
		"allocation grant BUSY 90000000 --from POOL --start MONTH-05 --end +2d --renews none",
		"usage reassign BUSY --resource HPC --month MONTH --apply --reason late",
		"allocation grant WIDE 90000000 --from POOL --start MONTH-05 --end +2d --renews none",
		"usage reassign WIDE --resource HPC --month MONTH --apply --reason late",
	}},
	{"job", admin, []string{
		"slurm move JOB --to LAB",
		"slurm refund JOB --reason fault",
	}},
	{"array", admin, []string{
		"slurm move ARRAY --whole-arrays --to LAB",
		"slurm refund ARRAY --whole-arrays --reason fault",
	}},
	{"outage", admin, []string{"slurm refund --from MONTH-20T08:00:00Z --until MONTH-21T08:00:00Z --reason outage"}},
	{"credit", admin, []string{"usage credit BUSY 1 --resource HPC --month MONTH --reason goodwill"}},
	{"price", admin, []string{
		"price correct HPC basic --metric billing --price 0.9 --month MONTH --to THISMONTH --apply --reason typo",
	}},
	{"import", admin, []string{
		"usage import DIR/sacct.txt --format sacct --resource HPC --plan basic --history --charge",
		"usage imports undo HPC IMPORT --reason wrong",
	}},
	{"month", admin, []string{
		"project create /project/poor --manager /user/admin",
		"allocation grant /project/poor 0.01 --from POOL --start MONTH-01 --end +20d",
		"slurm move --project BUSY --from MONTH-01 --until THISMONTH-01 --to /project/poor",
		"usage write-off /project/poor --resource HPC --month MONTH --reason ended",
		"usage write-off /project/poor --resource HPC --month MONTH --reason renewed --undo",
		"allocation grant /project/poor 90000000 --from POOL --start MONTH-01 --end +30d",
		"slurm refund --project /project/poor --from MONTH-01 --until THISMONTH-01 --reason fault",
	}},
}

func (b *benchmark) measureCorrections(t *testing.T) {
	s := b.full()
	s.writeImportFile(t)
	for _, group := range corrections {
		for _, line := range group.lines {
			if strings.Contains(line, "IMPORT") {
				line = strings.ReplaceAll(line, "IMPORT", s.importName(t))
			}
			b.measureBesideWriter(t, group.name+": "+line, group.role, line)
		}
	}
}

// writeImportFile writes another busy month as the output of sacct.
func (s *site) writeImportFile(t *testing.T) {
	var file bytes.Buffer
	fmt.Fprintln(&file, "JobIDRaw|Cluster|Account|User|Partition|State|Submit|Start|End|AllocTRES")
	interval := 27 * 24 * time.Hour / time.Duration(s.BusyJobs())
	for i := range s.BusyJobs() {
		j := s.newJob(centre.Busy, s.BusyMonth().Add(time.Duration(i+1)*interval))
		fmt.Fprintf(&file, "%d|%s|%s|%s|%s|COMPLETED|%d|%d|%d|billing=400,cpu=4\n",
			j.ID, centre.Cluster, centre.Account(j.Project), centre.Login(j.User), j.Partition, j.Submit, j.Start, j.End)
	}
	check(t, os.WriteFile(s.expand("DIR/sacct.txt"), file.Bytes(), 0o600))
}

// importName returns the name of the only import, or "" if there is none.
func (s *site) importName(t *testing.T) string {
	res, err := s.clients[operator].Usage.Imports(t.Context(), &pb.UsageImportsRequest{Resource: centre.Resource})
	check(t, err)
	if len(res.Imports) == 0 {
		return ""
	}
	return res.Imports[0].Name
}

// measureBesideWriter runs a command once, and prints the longest wait of another client's writes.
func (b *benchmark) measureBesideWriter(t *testing.T, name string, r role, line string) {
	if !b.selected.MatchString(name) {
		return
	}
	s := b.full()
	if !b.timed {
		s.mustRun(t, r, line)
		return
	}
	if *profilesFlag != "" {
		defer s.startProfile(t, name)()
	}
	cmd := s.command(t, r, line)
	running, finish := context.WithCancel(t.Context())
	var commandErr error
	began := time.Now()
	go func() {
		defer finish()
		_, commandErr = outputOf(cmd)
	}()
	wait, cpu := s.keepWriting(t, running)
	if commandErr != nil {
		t.Errorf("%s: %v", name, commandErr)
		return
	}
	b.printFigure(wait > maxWriteWait, "%7.1f ms longest wait (most CPU in a wait %6.1f) in %5.1f s | %s",
		milliseconds(wait), milliseconds(cpu), (time.Since(began) - quietTime).Seconds(), name)
}

// quietTime is more than two of the rounds in which the leader looks for work that is due.
const quietTime = 1200 * time.Millisecond

// keepWriting makes transfers until the command has finished, and so have the steps that it left to the
// node: the log then has no other entries. On a busy machine, the node's CPU time says more than the wait.
func (s *site) keepWriting(t *testing.T, running context.Context) (longestWait, mostCPU time.Duration) {
	pace := time.NewTicker(5 * time.Millisecond)
	defer pace.Stop()
	var lastIndex uint64
	for lastBusy := time.Now(); time.Since(lastBusy) < quietTime; {
		<-pace.C
		transfer := &pb.Transfer{Id: rand.Text(), Debit: centre.Pool, Credit: centre.Revenue, Amount: "0.01"}
		began, cpuBefore := time.Now(), s.node.CPUTime()
		res, err := s.clients[operator].Ledger.Transfer(t.Context(), &pb.TransferRequest{Transfers: []*pb.Transfer{transfer}})
		check(t, err)
		longestWait = max(longestWait, time.Since(began))
		mostCPU = max(mostCPU, s.node.CPUTime()-cpuBefore)
		if running.Err() == nil || res.Index != lastIndex+1 {
			lastBusy = time.Now()
		}
		lastIndex = res.Index
	}
	return longestWait, mostCPU
}
