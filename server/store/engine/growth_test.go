package engine_test

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"acquired/fsm/core/command"
	"acquired/fsm/core/kv"
	"acquired/fsm/fsmtest"
	"acquired/fsm/ledger"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/server/store/engine"
)

// BenchmarkGrowth measures the disk space that transfers take for good, with the random ids that clients choose.
func BenchmarkGrowth(b *testing.B) {
	const transfers, accounts, perEntry = 50_000, 100, 100
	for _, perCall := range []int{1, 100} {
		b.Run(fmt.Sprint(perCall, " per call"), func(b *testing.B) {
			m := fsmtest.New(b)
			m.Upgrade()
			account := func(n int) string { return fmt.Sprint("/account/project-", n%accounts) }
			fsmtest.Must(m.Operator, ledger.CreateAsset, &pb.CreateAssetRequest{Code: "EUR", Scale: 2})
			for n := range accounts {
				fsmtest.Must(m.Operator, ledger.OpenAccount, &pb.OpenAccountRequest{Path: account(n), Asset: "EUR", Overdraft: ledger.Unlimited})
			}
			for n := 0; n < transfers; {
				var commands []*statev1.Command
				for range perEntry / perCall {
					req := &pb.TransferRequest{}
					for range perCall {
						n++
						req.Transfers = append(req.Transfers, &pb.Transfer{Id: rand.Text(), Debit: account(n), Credit: account(n + 1 + n%97), Amount: fmt.Sprint(1 + n%991)})
					}
					call := fsmtest.Command(m.Operator, ledger.Transfer, req)
					call.RequestId = rand.Text()
					commands = append(commands, call)
				}
				m.Apply(commands...)
			}
			var journal, audit []kv.Write
			m.View(func(v *command.ReadView) {
				for key, value := range v.Dump() {
					write := kv.Write{Key: bytes.Clone(key), Value: append([]byte{}, value...)}
					if bytes.HasPrefix(key, []byte("ledger/audit")) {
						audit = append(audit, write)
					} else if bytes.HasPrefix(key, []byte("ledger/")) {
						journal = append(journal, write)
					}
				}
			})
			b.ReportMetric(diskBytes(b, journal)/transfers, "journal-MB/million")
			b.ReportMetric(diskBytes(b, audit)/transfers, "audit-MB/million")
		})
	}
}

func diskBytes(b *testing.B, writes []kv.Write) (size float64) {
	dir := b.TempDir()
	p, err := engine.Open(engine.Config{Dir: dir})
	if err != nil {
		b.Fatal(err)
	}
	p.Commit(writes)
	if err := p.Close(); err != nil {
		b.Fatal(err)
	}
	tables, _ := filepath.Glob(filepath.Join(dir, "*.sst"))
	for _, table := range tables {
		info, err := os.Stat(table)
		if err != nil {
			b.Fatal(err)
		}
		size += float64(info.Size())
	}
	return size
}
