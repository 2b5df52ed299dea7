package clustertest

import (
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"acquired/fsm/system"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/servertest"
)

// A stored placeholder would restrict nobody, and the next dump and load would turn it into an access rule.
func TestPlaceholdersAreNeverStored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		cluster.Make("/data/x")
		c := cluster.Operator()
		pack := func(m proto.Message) *anypb.Any {
			packed, err := anypb.New(m)
			if err != nil {
				t.Fatal(err)
			}
			return packed
		}
		for _, tag := range []string{"clause-of-format-3", "denial-of-format-7", "grants-of-format-7"} {
			change := &pb.ChangeRequest{Changes: []*pb.Change{servertest.Text("/data/x", tag, `{"allow":"Share","to":[]}`)}}
			transaction := &pb.TransactRequest{Steps: []*anypb.Any{pack(change)}}
			errs := make(map[string]error)
			_, errs["a change"] = c.Acl.Change(t.Context(), change)
			_, errs["a transaction"] = pb.NewBatchClient(c.Node(servertest.Address("node1"))).Transact(t.Context(), transaction)
			_, errs["a request for approval"] = c.Request.Make(t.Context(), &pb.MakeRequestRequest{Command: pack(change)})
			for name, err := range errs {
				if fault.KindOf(err) != fault.Invalid || !strings.Contains(err.Error(), "is reserved") {
					t.Errorf("%s with the tag %s: got %v, want a refusal of the tag", name, tag, err)
				}
			}
		}
		cluster.Change(servertest.Text("/data/x", "clause-of-format-notes", "an ordinary text"))
	})
}

func TestExportNamesTheFormat(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		page, err := cluster.Operator().Acl.Export(t.Context(), &pb.ExportRequest{Path: "/"})
		if err != nil || page.Format != system.Format {
			t.Errorf("got format %d and %v, want %d", page.GetFormat(), err, system.Format)
		}
	})
}

func TestExportRefusesClientsWithoutDenials(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := servertest.Start(t, servertest.Options{Nodes: 1})
		for format, wantRefusal := range map[string]bool{"4": true, "6": true, "7": false, "9": false} {
			ctx := metadata.AppendToOutgoingContext(t.Context(), "acquired-format", format)
			_, err := cluster.Operator().Acl.Export(ctx, &pb.ExportRequest{Path: "/"})
			if isRefused := fault.KindOf(err) == fault.Invalid; isRefused != wantRefusal || !isRefused && err != nil {
				t.Errorf("a client of format %s: got %v, want a refusal: %t", format, err, wantRefusal)
			}
		}
	})
}
