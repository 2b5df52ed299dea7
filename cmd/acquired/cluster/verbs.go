package cluster

import (
	"io"

	"google.golang.org/protobuf/proto"

	"acquired/cmd/acquired/cli"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// verbs are commands that make one call.
var verbs = []cli.Verb{{
	Method:   pb.Cluster_Hash_FullMethodName,
	Use:      "hash",
	Short:    "Compare the state of all nodes",
	Everyday: true,
	Long:     "hash compares the state hashes of all nodes at one index. It exits with status 1 if any differ.",
	Print:    printHashes,
	Verify:   verifyHashes,
}}

func printHashes(w io.Writer, answer proto.Message) {
	cli.Row(w, "NODE", "INDEX", "HASH")
	for _, n := range answer.(*pb.HashResponse).Nodes {
		if n.Error != "" {
			cli.Row(w, n.Id, "-", n.Error)
			continue
		}
		cli.Row(w, n.Id, cli.Number(n.Index), n.Hash)
	}
}

// verifyHashes refuses nodes that are at the same index in different states.
func verifyHashes(answer proto.Message) error {
	first := make(map[uint64]*pb.NodeHash)
	for _, n := range answer.(*pb.HashResponse).Nodes {
		if n.Error != "" {
			continue
		}
		other := first[n.Index]
		if other == nil {
			first[n.Index] = n
			continue
		}
		if other.Hash != n.Hash {
			return fault.Conflict.New("%s and %s differ at index %d", other.Id, n.Id, n.Index)
		}
	}
	return nil
}

// printWithIssuers prints a sentence, fields of an answer, and the outside issuers that were removed.
func printWithIssuers(sentence, shows string) func(io.Writer, proto.Message) {
	return func(w io.Writer, answer proto.Message) {
		cli.Row(w, sentence)
		cli.Answer{Message: answer.ProtoReflect(), Shows: shows}.Table(w)
		for _, issuer := range answer.(interface{ GetRemovedIssuers() []string }).GetRemovedIssuers() {
			cli.Row(w, "removed issuer", issuer)
		}
	}
}
