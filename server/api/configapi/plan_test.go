package configapi_test

import (
	"fmt"
	"strings"
	"testing"

	"acquired/fsm/billing"
	"acquired/fsm/core/calendar"
	"acquired/fsm/core/command"
	"acquired/fsm/fsmtest"
	"acquired/fsm/project"
	"acquired/fsm/source"
	statev1 "acquired/proto/acquired/state/v1"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
	"acquired/server/api/configapi"
)

// The log of a test begins on 14 November 2023.
const (
	soon      = "2023-11-16T00:00:00Z"
	nextMonth = "2023-12-01T00:00:00Z"
	lastMonth = "2023-10-01T00:00:00Z"
)

func TestASmallFileIsOneTransaction(t *testing.T) {
	t.Parallel()
	c := newCentre(t)
	plan, err := c.plan(lab, false)
	if err != nil || len(plan.Transactions) != 1 || len(plan.Transactions[0].Differences) != int(plan.DifferenceCount) {
		t.Fatalf("got %v, %v, want one transaction with all differences", plan, err)
	}
	c.mustApply(lab, false)
	c.wantChanges(lab, true)
	c.wantExport("/", "overdraft: 10.5\n", "total: 1.5 TiB", "per: 3600000000\n", "{principal: /user/cy, deputy: true, end: never}", "{allow: Submit, to: /project/lab, end: never}")
}

func TestOnlyStatedValuesChange(t *testing.T) {
	t.Parallel()
	c := newCentre(t, lab)
	before := c.export()
	for _, test := range []struct{ path, settings, change, oldText, newText string }{
		{"/account/lab", "account: {overdraft: 20}", "account.overdraft 10.5 20", "overdraft: 10.5", "overdraft: 20"},
		{"/account/lab", "account: {metadata: {code: b2}}", "account.metadata.code a1 b2", "code: a1", "code: b2"},
		{"/project/lab", "project: {title: Lob}", `project.title "Lab" "Lob"`, "title: Lab", "title: Lob"},
		{"/project/lab", "payers: [{resources: [/resource], most: 600.00}]", "payers[/resource].most 500 600", "most: 500", "most: 600"},
		{"/project/lab", "caps: {default: 55}", "caps.default 50 55", "default: 50", "default: 55"},
		{"/project/lab", "quotas: {/resource/cores: {total: 32 cores}}", "quotas[/resource/cores].total 64 32", "total: 64", "total: 32"},
		{"/queue/short", "queue: {max_time_seconds: 60}", "queue.max_time_seconds 86400 60", "max_time_seconds: 86400", "max_time_seconds: 60"},
		{
			"/resource/cores", "prices: [{name: basic, metrics: [{name: core, prices: {USD: 0.06}}]}]",
			"prices[basic].metrics[core].prices.USD 0.05 0.06", "USD: 0.05", "USD: 0.06",
		},
	} {
		c.wantChanges(node(test.path, test.settings), false, "change "+test.path+" "+test.change)
		before = strings.Replace(before, test.oldText, test.newText, 1)
		if after := c.export(); after != before {
			t.Fatalf("after %s, the export is\n%s\nwant\n%s", test.settings, after, before)
		}
	}
}

func TestPruneRemovesADeputyWhoIsListedAsAPlainMember(t *testing.T) {
	t.Parallel()
	c := newCentre(t, lab)
	plain := node("/project/lab", "members: [/user/bo, /user/cy]")
	c.wantChanges(plain, false)
	c.wantChanges(plain, true, "change /project/lab members[/user/cy].deputy true false")
}

func TestPruneEmptiesOnlyStatedLists(t *testing.T) {
	t.Parallel()
	c := newCentre(t, lab)
	emptied := node("/project/lab", "members: [/user/bo], payers: [], quotas: {/resource/cores: {principals: {}}}, caps: {members: {}}, grants: []")
	c.wantChanges(emptied, false)
	c.wantChanges(node("/project/lab", "project: {title: Lab}"), true)
	c.wantChanges(emptied, true,
		"remove /project/lab payers[/resource] {resources: [/resource], accounts: [/account/lab], most: 500}",
		"remove /project/lab caps.members[/user/bo] 70",
		"change /project/lab quotas[/resource/cores].principals[/user/bo] 8 none",
		"change /project/lab quotas[/resource/disk].total 1649267441664 none",
		"remove /project/lab members[/user/cy]",
		"remove /project/lab grants[Read to /role/staff]",
		"remove /project/lab grants[Write to /role/staff]")
	c.wantExport("/project/lab", "manager: /user/ann", "deny: Write", "total: 64", "default: 50")
	c.wantChanges(node("/user/bo", "roles: []"), true, "remove /user/bo roles[/role/staff]")
	c.wantChanges(node("/resource/cores", "prices: [{name: basic, metrics: [{name: core, class_prices: {}}]}]"), true,
		"remove /resource/cores prices[basic].metrics[core].class_prices.external.USD 0.08",
		"remove /resource/cores prices[basic].metrics[start] {name: start, unit: run, function: sum, per: 1, prices: {USD: 0.01}}")
}

func TestAFormerManagerIsAMember(t *testing.T) {
	t.Parallel()
	c := newCentre(t, lab)
	c.wantChanges(node("/project/lab", "project: {manager: /user/bo}, members: [/user/bo, {principal: /user/cy, deputy: true}]"), true,
		"change /project/lab project.manager /user/ann /user/bo", "remove /project/lab members[/user/ann]")
}

func TestWhatADirectoryGaveIsNeitherExportedNorPruned(t *testing.T) {
	t.Parallel()
	c := newCentre(t, lab)
	c.Clause("/", command.View)
	c.Clause("/", command.Audit, "/role/auditor")
	c.Principal("/workload/uni", "/role/cloudadmin")
	c.Clause("/user", command.Write, "/role/cloudadmin")
	c.Clause("/user", command.Admin, "/role/cloudadmin")
	c.Clause("/role", command.ApplyRole, "/role/cloudadmin")
	directory := &pb.SourceConfig{Name: "uni", Kind: source.LDAP, Base: "dc=org", Into: "/user/uni", By: "/workload/uni"}
	version := fsmtest.Must(c.Operator, source.Record, &statev1.RecordSourceRequest{Source: directory}).Index
	rosa := &statev1.SourceUser{Id: "1", Name: "rosa", Grants: []string{"/project/lab", "/role/staff"}}
	fsmtest.Must(c.Cluster, source.UpdateUsers, &statev1.UpdateSourceUsersRequest{Source: "uni", Version: version, Users: []*statev1.SourceUser{rosa}})

	for _, caller := range []*centre{c, c.as(c.Principal("/user/director", "/role/auditor"))} {
		caller.wantChanges(node("/project/lab", "members: [/user/uni/rosa]")+"  /user/uni/rosa: {roles: [/role/staff]}\n", false)
		caller.wantChanges(lab+"  /user/uni/rosa: {roles: []}\n", true)
		caller.wantExport("/", "  /user/uni/rosa:\n    source: uni\n    roles: []\n")
		if file := caller.export("/project/lab"); strings.Contains(file, "rosa") || !strings.Contains(file, "principal: /user/bo") {
			t.Errorf("the export must have bo, and not rosa:\n%s", file)
		}
	}
}

func TestAnInheritedDepartmentIsNeitherExportedNorPruned(t *testing.T) {
	t.Parallel()
	c := newCentre(t, lab, node("/project/lab/sub", "project: {manager: /user/ann}"))
	c.wantChanges(node("/project/lab/sub", "project: {fields: {}}"), true)
	if file := c.export("/project/lab/sub"); strings.Contains(file, "Physics") {
		t.Errorf("the export has the parent's department:\n%s", file)
	}
}

func TestAFileStaysTrueWhileTimePasses(t *testing.T) {
	t.Parallel()
	file := strings.ReplaceAll(`nodes:
  /project/lab:
    members: [{principal: /user/bo, end: THEN}, {principal: /user/cy, deputy: true}]
    caps: {members: {/user/bo: 70}}
    payers:
      - {resources: [/resource], accounts: [/account/lab], end: THEN}
      - {resources: [/resource], accounts: [/account/other, /account/lab], shares: [70, 30.0], most: 400, start: THEN}
    grants: [{allow: [Read, Write], to: /role/staff, end: THEN}]
  /user/bo:
    roles: [{role: /role/staff, end: THEN}]
  /resource/cores:
    prices:
      - {name: basic, metrics: [{name: core, prices: {USD: 0.05}}, {name: start}]}
      - {name: basic, start: THEN, metrics: [{name: core, prices: {USD: 0.07}}, {name: start}]}
`, "THEN", nextMonth)
	c := newCentre(t, lab, file)
	c.wantExport("/resource/cores", "USD: 0.05", "USD: 0.07")
	for range 20 {
		c.wantChanges(file, true)
		c.Wait(calendar.Day)
		c.Apply()
	}
	c.wantExport("/project/lab", "members: [{principal: /user/cy, deputy: true, end: never}]", "shares: [70, 30]")
}

func TestAnEndThatHasPassedEndsTheEntryNow(t *testing.T) {
	t.Parallel()
	c := newCentre(t, lab)
	started := c.Position().Time
	c.Wait(2 * calendar.Day)
	c.Apply()
	c.wantChanges(node("/project/lab", "members: [{principal: /user/bo, end: "+soon+"}], payers: [{resources: [/resource], end: "+soon+"}]"), false,
		"remove /project/lab payers[/resource] {resources: [/resource], accounts: [/account/lab], most: 500}", "remove /project/lab members[/user/bo]")
	payers, err := fsmtest.Ask(c.Operator, project.Payers, &pb.PayersRequest{Project: "/project/lab", History: true})
	if err != nil || len(payers.Payers) != 1 || payers.Payers[0].UntilUnixNanos < started+2*calendar.Day {
		t.Errorf("got %v, %v, want a payer that has paid until now", payers, err)
	}
}

func TestAnEndThatHasPassedSparesTheSuccessor(t *testing.T) {
	t.Parallel()
	file := node("/project/lab", "payers: [{resources: [/resource], accounts: [/account/lab], end: "+soon+"}]")
	successor := node("/project/lab", "payers: [{resources: [/resource], accounts: [/account/lab], most: 900, start: "+soon+"}]")
	c := newCentre(t, lab, file, successor)
	c.Wait(2 * calendar.Day)
	c.Apply()
	c.wantChanges(file, false)
	c.wantChanges(node("/project/lab", "payers: [{resources: [/resource], end: "+soon+"}]"), false)
	c.wantChanges(file, true, "remove /project/lab payers[/resource] {resources: [/resource], accounts: [/account/lab], most: 900}")
}

func TestANewPayerPaysForNoEarlierUsage(t *testing.T) {
	t.Parallel()
	c := newCentre(t, lab, node("/project/lab/sub", "project: {manager: /user/ann}"))
	for _, payer := range []string{
		"resources: [/resource/cores, /resource/disk]", // the parent has paid so far
		"resources: [/resource/cores]",                 // it replaces the first
		"resources: [/resource], start: " + lastMonth,
	} {
		c.Wait(calendar.Day)
		c.Apply()
		now := c.Position().Time
		c.Wait(calendar.Second)
		c.mustApply(node("/project/lab/sub", "payers: [{accounts: [/account/other], "+payer+"}]"), true)
		payers, err := fsmtest.Ask(c.Operator, project.Payers, &pb.PayersRequest{Project: "/project/lab/sub", Resource: "/resource/cores"})
		if err != nil || len(payers.Payers) != 1 || payers.Payers[0].FromUnixNanos < now {
			t.Errorf("%s: got %v, %v, want a payer from %d or later", payer, payers, err, now)
		}
	}
}

func TestTheCapOfAMemberWhoseEndHasPassedIsSkipped(t *testing.T) {
	t.Parallel()
	file := node("/project/lab", "members: [{principal: /user/bo, end: "+lastMonth+"}], caps: {members: {/user/bo: 70}}")
	c := newCentre(t, lab)
	c.wantChanges(file, false, "remove /project/lab members[/user/bo]")
	c.wantChanges(file, false)
}

func TestAnAnnouncedVersionDoesNotSilentlyUndoAChange(t *testing.T) {
	t.Parallel()
	file := func(first, later string) string {
		return node("/resource/cores", "prices: [{name: basic, "+first+"}, {name: basic, start: "+nextMonth+", "+later+"}]")
	}
	const core = "{name: core, prices: {USD: 0.06}}"
	start := func(amount string) string { return "{name: start, prices: {USD: " + amount + "}}" }
	c := newCentre(t, lab, file("digits: 0", "metrics: ["+core+"]"))
	for first, key := range map[string]string{
		"metrics: [" + start("0.02") + "]": "metrics[start].prices.USD",
		"revenue: [/account/other]":        "revenue",
		"without_price: free":              "without_price",
		"metrics: [{name: calls, unit: call, function: sum, per: 1, prices: {USD: 1}}]": "metrics[calls]",
	} {
		c.wantRefusal(file(first, "metrics: ["+core+"]"), false, fault.Conflict, "the change of prices[basic]."+key+" would be undone at "+nextMonth)
	}
	c.wantChanges(file("metrics: [{name: core, prices: {USD: 0.04}}]", "metrics: ["+core+"]"), false,
		"change /resource/cores prices[basic].metrics[core].prices.USD 0.05 0.04")
	c.wantChanges(file("metrics: ["+start("0.02")+"]", "metrics: ["+start("0.02")+"]"), false,
		"change /resource/cores prices[basic].metrics[start].prices.USD 0.01 0.02",
		"change /resource/cores prices[basic from "+nextMonth+"].metrics[start].prices.USD 0.01 0.02")
	c.wantChanges(file("metrics: ["+start("0.03")+"]", "metrics: ["+start("0.02")+"]"), false,
		"change /resource/cores prices[basic].metrics[start].prices.USD 0.02 0.03")
}

func TestAnAnnouncedPriceIsLeftAloneOrPruned(t *testing.T) {
	t.Parallel()
	c := newCentre(t, lab, node("/resource/cores", "prices: [{name: basic, start: "+nextMonth+", metrics: [{name: core, prices: {USD: 0.07}}]}]"))
	c.wantChanges(lab, false)
	today := node("/resource/cores", "prices: [{name: basic, metrics: [{name: core, prices: {USD: 0.06}}]}]")
	c.wantChanges(today, false, "change /resource/cores prices[basic].metrics[core].prices.USD 0.05 0.06")
	plans, err := fsmtest.Ask(c.Operator, billing.Plans, &pb.PlansRequest{Resource: "/resource/cores"})
	if err != nil || len(plans.Plans) != 3 || plans.Plans[1].FromUnixNanos != calendar.NextDay(c.Position().Time) {
		t.Errorf("got %v, %v, want a second of three versions from tomorrow", plans, err)
	}
	c.wantChanges(node("/resource/cores", "prices: [{name: basic}]"), true, "remove /resource/cores prices[basic from "+nextMonth+"]")
}

func TestUnitsAreConvertedAsByPricePut(t *testing.T) {
	t.Parallel()
	file := `nodes:
  /resource/space:
    prices:
      - name: basic
        revenue: [/account/revenue]
        without_price: free
        metrics:
          - name: size
            unit: TiB-month
            function: gauge
            measured_in: GiB
            calendar: true
            prices: {USD: 10}
            tiers: [{up_to: 512 GiB, price: 0}, {above: 100 TiB, prices: {USD: 8}}]
          - {name: fee, unit: request, function: sum, terms: [{factor: 1}], prices: {USD: 0.5}}
          - {name: seconds, unit: hour, function: sum, round_up: {seconds: 3600}, prices: {USD: 2}}
`
	c := newCentre(t, lab, file)
	c.wantChanges(file, true)
	c.wantExport("/resource/space", fmt.Sprint("per: ", 1024*30*86400*1000), "calendar: true", "up_to: 512 GiB", "per: 3600,")
	c.wantRefusal(node("/resource/space", "prices: [{name: basic, metrics: [{name: size, unit: GiB-month}]}]"), false, fault.Invalid, `requires "tiers"`)
	c.wantRefusal(node("/resource/space", "prices: [{name: basic, metrics: [{name: fee, unit: call}]}]"), false, fault.Invalid, `requires "terms"`)
	plan, err := c.plan(node("/resource/cores", "prices: [{name: basic, metrics: [{name: core, unit: core-day, per: 3600000000}]}]"), false)
	if err != nil || !strings.Contains(strings.Join(plan.Warnings, "\n"), "24") {
		t.Errorf("a new unit with the old per: got %v, %v, want a warning that it charges 24 times as much", plan.GetWarnings(), err)
	}
}

// pathList returns a YAML list of numbered paths.
func pathList(prefix string, count int) string {
	paths := make([]string, count)
	for i := range paths {
		paths[i] = fmt.Sprint(prefix, i)
	}
	return "[" + strings.Join(paths, ", ") + "]"
}

func TestMistakesAreRefusedWithTheirLine(t *testing.T) {
	t.Parallel()
	c := newCentre(t, lab)
	for _, test := range []struct {
		path, settings string
		kind           fault.Kind
		says           string
	}{
		{"/account/lab", "account: {asset: EUR}", fault.Conflict, "account.asset of /account/lab is USD, and cannot be changed"},
		{"/account/lab", "account: {ceiling: 1.125}", fault.Invalid, ""},
		{"/account/new", "account: {}", fault.Invalid, `account of /account/new does not exist yet, so it requires "asset"`},
		{"/account/new", "account: {asset: UDS}", fault.NotFound, `there is no asset "UDS"`},
		{"/account/new", "grants: []", fault.NotFound, "/account/new does not exist"},
		{"/account", "assets: {USD: {scale: 3}}", fault.Conflict, "assets[USD].scale of /account is 2"},
		{"/project/lba", "members: [/user/bo]", fault.NotFound, "/project/lba does not exist"},
		{"/project/lab", "members: [/user/ob]", fault.NotFound, "/user/ob is not in the file"},
		{"/project/lab", "members: [{principal: /user/ann, deputy: true}]", fault.Invalid, "/user/ann manages /project/lab"},
		{"/project/lab", "quotas: {/resource/coers: {total: 1}}", fault.NotFound, "/resource/coers is not in the file"},
		{"/project/lab", "quotas: {/resource/cores: {total: 1 TiB}}", fault.Invalid, `"1 TiB" has the wrong unit`},
		{"/project/lab", "grants: [{allow: Read, to: /user/bo}, {allow: read, to: /user/bo}]", fault.Invalid, "grants[Read to /user/bo] is listed twice"},
		{"/project/lab", "payers: [{resources: [/resource], accounts: [/account/other], start: " + nextMonth + "}]", fault.Conflict, "payers[/resource from " + nextMonth + "] of /project/lab overlaps"},
		{"/project/lab", "payers: [{resources: [/resource]}, {resources: [/resource]}]", fault.Invalid, "this payer has the same resources"},
		{"/project/lab", "payers: [{resources: " + pathList("/resource/r", 65) + "}]", fault.Invalid, "too many resources in the payer: 65 given"},
		{"/project/lab", "payers: [{resources: [/resource], accounts: " + pathList("/account/a", 17) + "}]", fault.Invalid, "too many accounts in the payer"},
		{"/project/lab", "payers: [" + strings.Repeat("{resources: [/resource]},", 401) + "]", fault.Invalid, "/project/lab has too many payers"},
		{"/resource/cores", "prices: [{name: basic, metrics: [{name: core, tiers: [" + strings.Repeat("{},", 9) + "]}]}]", fault.Invalid, "too many tiers"},
		{"/resource/cores", "prices: [{name: basic, metrics: [{name: core, unit: " + strings.Repeat("x", 256) + "}]}]", fault.Invalid, "too many bytes in the unit"},
		{"/resource/cores", "prices: [{name: basic}, {name: basic}]", fault.Invalid, "plan basic is listed twice"},
		{"/resource/cores", "prices: [{name: basic, metrics: [{name: coer, prices: {USD: 1}}]}]", fault.Invalid, "metric coer: it does not exist yet"},
		{"/user/ann/", "", fault.Conflict, "/user/ann is a directory in the file"},
		{"/user/uni/ida", "source: uni", fault.NotFound, "/user/uni/ida does not exist: sync"},
	} {
		c.wantRefusal(node(test.path, test.settings), false, test.kind, "file:2: "+test.says)
	}
}

func TestTheUnitOfAHiddenResourceIsNotRevealed(t *testing.T) {
	t.Parallel()
	c := newCentre(t, lab, node("/resource/secret", "resource: {unit: centrifuges}"))
	c.Clause("/", command.View)
	c.Clause("/resource/secret", command.View, "/role/nobody")
	manager := c.as(c.Principal("/user/ann"))
	file := node("/project/lab", "quotas: {/resource/secret: {total: 1 TiB}}")
	manager.wantRefusal(file+"  /resource/secret:\n", false, fault.Denied, "file:3: you cannot see /resource/secret")
	manager.wantRefusal(file+"  /resource/secret/part:\n", false, fault.Denied, "file:3: you cannot see /resource/secret/part")
	manager.wantRefusal(file, false, fault.NotFound, "no such node that you can see")

	c.mustApply(node("/resource/vault", "resource: {unit: centrifuges}")+"  /resource/vault/part:\n", false)
	c.LocalClause("/resource/vault", command.View, "/role/nobody")
	file = node("/project/lab", "quotas: {/resource/vault: {total: 1 TiB}}") + "  /resource/vault/part:\n"
	if _, err := manager.plan(file, false); err == nil || strings.Contains(err.Error(), "centrifuges") {
		t.Errorf("with a node below the hidden one: got %v, want a refusal without the unit", err)
	}
}

func TestWhatIsHiddenIsNeverAbsent(t *testing.T) {
	t.Parallel()
	c := newCentre(t, lab)
	c.Clause("/", command.View)
	outsider, manager := c.as(c.Principal("/user/eve")), c.as(c.Principal("/user/ann"))
	const cannotSee = "either it is hidden from you, or it does not exist and you may not create it"
	outsider.wantRefusal(node("/project/lab", "project: {manager: /user/eve}"), false, fault.Denied, cannotSee)
	outsider.wantRefusal(node("/project/none", "project: {manager: /user/eve}"), false, fault.Denied, cannotSee)
	outsider.wantRefusal(node("/account/lab", "account: {asset: EUR}"), false, fault.Denied, "requires Read or Admin")
	outsider.wantRefusal(node("/account/lab", "grants: []"), false, fault.Denied, "requires Admin or Audit")
	c.as(c.Principal("/user/bo")).wantRefusal(node("/project/lab", "caps: {default: 1}"), false, fault.Denied, "the caps of /project/lab")
	if _, err := fsmtest.Ask(outsider.caller, configapi.Export, &pb.ExportConfigRequest{Under: []string{"/account"}}); fault.KindOf(err) != fault.Denied {
		t.Errorf("an outsider's export of accounts: got %v, want it denied", err)
	}

	c.Clause("/", command.Audit, "/role/auditor")
	auditor := c.as(c.Principal("/user/director", "/role/auditor"))
	auditor.wantChanges(c.export(), true)
	if got, want := auditor.export(), c.export(); got != want {
		t.Errorf("an auditor's export is\n%s\nwant\n%s", got, want)
	}

	manager.wantExport("/project/lab", "/user/bo", "/account/lab")
	manager.wantChanges(node("/project/lab/sub", "project: {manager: /user/ann}"), false, "add /project/lab/sub project {manager: /user/ann}")
	c.Clause("/user/bo", command.View, "/role/nobody")
	c.Clause("/account/lab", command.View, "/role/nobody")
	manager.wantChanges(node("/project/lab", "members: [/user/cy]"), false)
	manager.wantRefusal(node("/project/lab", "members: [/user/cy]"), true, fault.Denied, "all of the members")
	manager.wantRefusal(node("/project/lab", "members: [/user/bo]"), false, fault.NotFound, "no such node that you can see")
	manager.wantRefusal(node("/project/lab", "payers: []"), false, fault.Denied, "all of the payers")
	_, err := fsmtest.Ask(manager.caller, configapi.Export, &pb.ExportConfigRequest{Under: []string{"/project/lab"}})
	if fault.KindOf(err) != fault.Denied || strings.Contains(err.Error(), "/user/bo") {
		t.Errorf("an export with a hidden member: got %v, want it denied without her name", err)
	}
}
