package clustertest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"acquired/fsm/core/kv"
	"acquired/fsm/system"
	"acquired/server/servertest"
	"acquired/server/store/engine"
)

// laterFormat is the record of the table system/format.
type laterFormat struct{ number uint32 }

func (r *laterFormat) fields(f kv.Fields) kv.Fields { return f.Uint32(&r.number) }

// storeLaterFormat changes the state of a stopped node as a later release would: it raises the format, and fills a
// new table if one is named.
func storeLaterFormat(t *testing.T, dataDir, newTable string) {
	t.Helper()
	var schema kv.Schema
	key := func(laterFormat) kv.StringKey { return "format" }
	tables := []*kv.Table[kv.StringKey, laterFormat]{kv.NewHashed(&schema, "system/format", (*laterFormat).fields, key, kv.Resident)}
	if newTable != "" {
		tables = append(tables, kv.NewTable(&schema, newTable, (*laterFormat).fields, key, 0))
	}
	later := kv.Open(kv.NewMemory(), &schema)
	tx := later.Begin()
	for _, table := range tables {
		table.Put(tx, laterFormat{number: system.Format + 1})
	}
	tx.Commit()
	view := later.View()
	defer view.Close()
	var rows []kv.Write
	for key, value := range view.Dump() {
		rows = append(rows, kv.Write{Key: slices.Clone(key), Value: slices.Clone(value)})
	}

	current, err := os.ReadFile(filepath.Join(dataDir, "state", "CURRENT"))
	if err != nil {
		t.Fatal(err)
	}
	state, err := engine.Open(engine.Config{Dir: filepath.Join(dataDir, "state", strings.TrimSpace(string(current)), "db")})
	if err != nil {
		t.Fatal(err)
	}
	state.Commit(rows)
	state.Flush()
	if err := state.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestNodeRefusesDataOfALaterFormat(t *testing.T) {
	for name, newTable := range map[string]string{"with known tables": "", "with a new table": "later/table"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := servertest.Start(t, servertest.Options{Nodes: 1})
				cluster.StopNode("node1")
				storeLaterFormat(t, cluster.DataDir("node1"), newTable)

				err := cluster.TryStartNode("node1")
				want := fmt.Sprintf("has format %d, but this release supports only up to format %d", system.Format+1, system.Format)
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("got %v, want a refusal with %q", err, want)
				}
			})
		})
	}
}
