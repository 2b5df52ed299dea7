package released

import (
	"strings"
	"testing"

	"acquired/jepsen/cluster"
)

var setUpForRefusals = []string{
	"acl load universe.yaml",
	"ledger create-asset EUR --scale 2",
	"account create /account/bank --asset EUR --overdraft unlimited",
	"account create /account/lab --asset EUR",
	"ledger transfer /account/bank /account/lab 20",
	"project create /project/lab --manager /user/admin",
	"resource create /resource/cores",
	"quota set /project/lab /resource/cores 8",
	"drive store put main --folder",
	"drive create /drive/lab/data",
	"job create-queue /queue/short",
}

// refusals has commands of each domain that the state machine refuses and audits.
var refusals = []string{
	"ledger transfer /account/lab /account/bank 500",
	"account close /account/lab",
	"identity create /user/admin",
	"acl mkdir /user/admin/below",
	"identity source rm none",
	"project member rm /project/lab /user/admin",
	"resource rm /resource/none",
	"allocation grant /project/lab 500 --from /account/lab --end +30d --resource /resource/cores",
	"allocation cancel 99",
	"job create-queue /queue/short",
	"drive create /drive/lab/data",
	"drive store rm none",
	"request approve 99",
}

// TestRefusalsKeepTheAuditLogsAlike has the last release and today's program lead a mixed cluster in turn.
// A refusal is hashed into the audit log, so both must word it alike.
func TestRefusalsKeepTheAuditLogsAlike(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Program: lastProgram(t), Configure: shareFiles})
	x := terminal{cluster: c, program: cluster.Binary(t)}
	for _, command := range setUpForRefusals {
		x.must(t, "acquired "+command)
	}
	refuseAll := func() (answers []string) {
		for _, command := range refusals {
			auditedBefore := x.run(t, "acquired audit --refused --limit 0 -o csv | wc -l")
			answer := x.run(t, "acquired "+command)
			if !strings.HasPrefix(answer, "status 1\n") {
				t.Fatalf("%s: got %q, want a refusal", command, answer)
			}
			if x.run(t, "acquired audit --refused --limit 0 -o csv | wc -l") == auditedBefore {
				t.Errorf("%s: the refusal %q was not audited", command, answer)
			}
			answers = append(answers, answer)
		}
		return answers
	}

	replaceProgram(c, x.program, "node1")
	lead(t, c, "node2")
	underOldLeader := refuseAll()
	lead(t, c, "node1")
	for i, answer := range refuseAll() {
		if answer != underOldLeader[i] {
			t.Errorf("%s under today's leader: got %q, want %q", refusals[i], answer, underOldLeader[i])
		}
	}
	replaceProgram(c, x.program, "node2", "node3")
	c.WantSameHash(c.Others()...)

	c.Run("cluster", "upgrade")
	refuseAll()
	c.WantSameHash(c.Others()...)
}
