package console

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	pb "acquired/proto/acquired/v1"
)

var creditActions = map[string]action{
	"give-credit": {
		title: "Give a credit in {project}", call: pb.Usage_Credit_FullMethodName, allowed: administersCredited, facts: creditFacts, button: "Give credit",
		intro:  "A credit first reduces what the project owes. The rest returns to the accounts that paid.",
		inputs: append(creditInputs(input{}), refundAccount),
		answer: creditAnswer, next: toPage("project", "/project"),
	},
	"undo-credit": {
		title: "Take back a credit in {project}", call: pb.Usage_Credit_FullMethodName, allowed: administersCredited, facts: givenCreditFacts, button: "Take back",
		intro: "The project is charged again, starting with its latest credit. This form does not take back the refund of a job: " +
			"a partial refund of a Slurm job has Undo refund beside the job, and other refunds are final.",
		inputs: creditInputs(input{help: "The default is all credits for the month, or for the day.", optional: true}),
		prepare: func(_ *visit, req proto.Message) error {
			req.(*pb.CreditRequest).Undo = true
			return nil
		},
		done: "Took back the credit.", next: toPage("project", "/project"),
	},
}

func creditInputs(amount input) []input {
	amount.field, amount.label, amount.kind = "amount", "Amount", amountKind
	return []input{
		{as: "project", fixed: true, kind: projectKind},
		{field: "month_unix_nanos", fixed: true},
		{field: "project", as: "charged", label: "Project", help: "A credit covers one project, without its subprojects.", listed: true, kind: &kind{adjust: offerChargedProjects}},
		{field: "resource", label: "Resource", under: "/resource", suggest: suggestNodes("/resource", nil)},
		{field: "asset", label: "Currency", optional: true, listed: true, kind: &kind{adjust: offerChargedAssets}},
		amount,
		{field: "day_unix_nanos", label: "Day", help: "Leave it empty if the credit is for the whole month.", optional: true},
		refundReason,
	}
}

// creditedCharges returns the statement on which a credit form was opened.
func (v *visit) creditedCharges(vs values) (*pb.UsageStatementResponse, error) {
	month, err := parseDate(vs["month"], 0)
	if err != nil {
		return nil, err
	}
	return v.charges(vs["project"], time.Unix(0, month), time.Time{})
}

// offerChargedProjects offers the projects on the statement. It hides the control if no subproject has charges.
func offerChargedProjects(v *visit, vs values, c *control) error {
	res, err := v.creditedCharges(vs)
	charged := make(map[string]bool)
	for _, asset := range res.GetAssets() {
		for _, line := range asset.Lines {
			charged[line.Project] = true
		}
	}
	projects := slices.Sorted(maps.Keys(charged))
	if len(projects) == 0 || slices.Equal(projects, []string{vs["project"]}) {
		c.presetTo(cmp.Or(c.Value, vs["project"]))
		return err
	}
	if len(projects) > 1 {
		c.Options = []option{{"", "Choose a project"}}
	}
	for _, project := range projects {
		c.Options = append(c.Options, option{project, strings.TrimPrefix(project, "/project/")})
	}
	return nil
}

// offerChargedAssets offers the currencies on the statement. If there is only one, it becomes that of the amount.
func offerChargedAssets(v *visit, vs values, c *control) error {
	res, err := v.creditedCharges(vs)
	assets := res.GetAssets()
	if len(assets) == 1 {
		c.presetTo(assets[0].Asset)
		vs["asset"] = c.Value
		return nil
	}
	for _, a := range assets {
		c.Options = append(c.Options, option{a.Asset, a.Asset})
	}
	c.Required = len(assets) > 0
	return err
}

// presetTo gives a control its only possible value, and hides it unless it has an error to show.
func (c *control) presetTo(value string) {
	c.Value = value
	if c.Refusal == "" {
		c.Type = "hidden"
	}
}

func creditAnswer(v *visit, vs values, res proto.Message) (done string, warnings []string) {
	done = "Gave the credit of " + creditedSum(res) + " to " + sayProject(v, vs, vs["charged"]) + "."
	for _, posting := range res.(*pb.CreditResponse).Postings {
		if posting.FileMonth > creditedMonth(vs) {
			return done + " It appears on the statement of " + posting.FileMonth + ".", nil
		}
	}
	return done, nil
}

// creditedSum returns what a CreditResponse has given back, such as "9 EUR".
func creditedSum(res proto.Message) string {
	sums := make(map[string]*total)
	for _, credit := range res.(*pb.CreditResponse).Credits {
		addTo(sums, credit.Asset, credit.Amount)
	}
	return saySums(sums)
}

// saySums writes totals by asset, such as "9 EUR and 20 SU".
func saySums(sums map[string]*total) string {
	var amounts []string
	for _, asset := range slices.Sorted(maps.Keys(sums)) {
		amounts = append(amounts, money(sums[asset].String(), asset))
	}
	return cmp.Or(strings.Join(amounts, " and "), "0")
}

// administersCredited reports whether the user has Admin on the form's resource. It returns true while no resource has
// been entered.
func administersCredited(v *visit, vs values) (bool, error) {
	if vs["resource"] == "" {
		return true, nil
	}
	return v.can("Admin", vs["resource"])
}

// isCreditedMonthClosed asks the monthly file, because a closed month's statement is provisional during an import. It
// reports false if the file cannot be read.
func (v *visit) isCreditedMonthClosed(vs values) bool {
	month, err := time.Parse(monthLayout, creditedMonth(vs))
	if err != nil {
		return false
	}
	res, err := v.usage.Recharges(v.Context(), &pb.RechargesRequest{Project: vs["project"], MonthUnixNanos: month.UnixNano()})
	return err == nil && !res.Provisional
}

func creditedMonth(vs values) string {
	firstDay := vs["month"]
	return firstDay[:min(len(firstDay), len(monthLayout))]
}

func creditFacts(v *visit, vs values) ([]field, error) {
	facts := []field{{"Month", creditedMonth(vs)}}
	if v.isCreditedMonthClosed(vs) {
		facts = append(facts, field{"Note", "The month is closed, so this appears on the statement of the first month that is still open."})
	}
	return facts, nil
}

// givenCreditFacts adds what has been given back for the month. That is on later statements if the month had closed.
// A statement does not tell a credit from the refund of a job.
func givenCreditFacts(v *visit, vs values) ([]field, error) {
	facts, err := creditFacts(v, vs)
	month, malformed := time.Parse(monthLayout, creditedMonth(vs))
	if err != nil || malformed != nil { // submitting the form reports a malformed month
		return facts, err
	}
	res, err := v.charges(vs["project"], month, time.Now())
	if isInvalid(err) || isTooLarge(err) { // the form works without the list
		return facts, nil
	}
	if err != nil {
		return facts, err
	}
	const label = "Credited or refunded"
	var given []field
	for _, asset := range res.Assets {
		for _, line := range asset.Lines {
			if line.Kind == "correction" && line.Reason != "" && line.Period == creditedMonth(vs) && !isZero(line.Amount) {
				amount := money(new(total).subtract(line.Amount).String(), asset.Asset)
				given = append(given, field{label, amount + " for " + resourceName(line.Resource) + " in " + line.Project + ": “" + line.Reason + "”"})
			}
		}
	}
	if len(given) == 0 {
		given = []field{{label, "no credit is on the statements"}}
	}
	return append(facts, firstFacts(given)...), nil
}

// creditForms returns the URLs of the forms that give and take back a credit for a statement's month. Both are empty
// unless the user administers at least one resource on the statement.
func creditForms(v *visit, res *pb.UsageStatementResponse) (give, undo string) {
	checked := map[string]bool{"": true}
	for _, asset := range res.Assets {
		for _, line := range asset.Lines {
			if checked[line.Resource] {
				continue
			}
			checked[line.Resource] = true
			if isAdmin, _ := v.can("Admin", line.Resource); isAdmin { // an error only hides the links
				given := []string{"project", res.Project, "month", res.Month + "-01"}
				return formAddress("give-credit", given...), formAddress("undo-credit", given...)
			}
		}
	}
	return "", ""
}
