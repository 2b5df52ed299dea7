package console

import (
	"cmp"
	"errors"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"acquired/fsm/billing"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file has the logic of the forms that set, change and end a project's payers.

// payerView is a payer on a page.
type payerView struct{ *pb.Payer }

// IsFuture reports whether the payer has yet to start.
func (p payerView) IsFuture() bool { return p.FromUnixNanos > time.Now().UnixNano() }

// HasEnded reports whether the payer's period is over.
func (p payerView) HasEnded() bool {
	return p.UntilUnixNanos != 0 && p.UntilUnixNanos <= time.Now().UnixNano()
}

// IsVisible reports whether the user can see all of the payer's accounts and resources, which a change requires.
func (p payerView) IsVisible() bool {
	return !slices.ContainsFunc(slices.Concat(p.Accounts, p.Resources), isHiddenName)
}

// Label tells the payer from the project's others, for a screen reader.
func (p payerView) Label() string {
	return "the payer of " + resourceNames(p.Resources) + " from " + day(p.FromUnixNanos)
}

// Form returns the address of an action on the payer.
func (p payerView) Form(action string) string {
	return formAddress(action, "project", p.Project, "id", payerRef{p.Project, p.Id}.number(), "asset", p.Asset)
}

// maxEndedPayers limits the ended payers on a project's page.
const maxEndedPayers = 10

// endedPayers returns the project's own payers that have ended last.
func (v *visit) endedPayers(project string) (ended []payerView, _ error) {
	res, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: project, History: true})
	for _, payer := range res.GetPayers() {
		if view := (payerView{payer}); view.Project == project && view.HasEnded() {
			ended = append(ended, view)
		}
	}
	slices.SortStableFunc(ended, func(a, b payerView) int { return cmp.Compare(b.UntilUnixNanos, a.UntilUnixNanos) })
	return ended[:min(len(ended), maxEndedPayers)], err
}

var ofPayer = input{field: "id", fixed: true}

// A payerRef names one of a project's own payers.
type payerRef struct {
	project string
	id      uint32
}

// payerRefOf returns the payer of a form. A malformed id names none.
func payerRefOf(vs values) payerRef {
	id, _ := strconv.ParseUint(vs[ofPayer.name()], 10, 32)
	return payerRef{vs["project"], uint32(id)}
}

func (p payerRef) number() string { return strconv.FormatUint(uint64(p.id), 10) }

// find returns the payer, unless it has ended.
func (p payerRef) find(v *visit) (*pb.Payer, error) {
	res, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: p.project})
	if err != nil {
		return nil, err
	}
	for _, payer := range res.Payers {
		if payer.Project == p.project && payer.Id == p.id {
			return payer, nil
		}
	}
	return nil, outdated("this payer has ended or been changed: go back to see the current payers")
}

// maySetPayer requires Admin on the project, and Spend on the first account. The API checks the other accounts.
func maySetPayer(v *visit, vs values) (bool, error) {
	if ok, err := v.can("Admin", vs["project"]); !ok || vs["source"] == "" {
		return ok, err
	}
	first, _, _ := strings.Cut(vs["source"], ",")
	return v.can("Spend", first)
}

func payerFacts(v *visit, vs values) (facts []field, _ error) {
	res, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: vs["project"]})
	for _, payer := range res.GetPayers() {
		text := describePayer(payer)
		if payer.Most != "" {
			text += ", up to " + money(payer.Most, payer.Asset) + " a month"
		}
		facts = append(facts, field{"Payer", text})
	}
	return facts, err
}

// keepPayersOfSomeResources ticks "Keep the other payers" if there is one for only some resources, which changing the
// general payer would otherwise end.
func keepPayersOfSomeResources(v *visit, vs values) (values, error) {
	res, err := v.project.Payers(v.Context(), &pb.PayersRequest{Project: vs["project"]})
	for _, payer := range res.GetPayers() {
		if !slices.Contains(payer.Resources, "/resource") {
			return values{"keep_others": "on"}, nil
		}
	}
	return values{}, err
}

func describePayer(p *pb.Payer) string {
	return strings.Join(p.Accounts, ", ") + " for " + describePayerScope(p)
}

// describePayerScope names a payer's resources and period.
func describePayerScope(p *pb.Payer) string {
	text := resourceNames(p.Resources) + ", from " + day(p.FromUnixNanos)
	if p.UntilUnixNanos != 0 {
		text += " to " + lastDay(p.UntilUnixNanos)
	}
	return text
}

func warnOfReplacedPayers(replaced []*pb.Payer) (warnings []string) {
	for _, payer := range replaced {
		warnings = append(warnings, "this replaces "+describePayer(payer))
	}
	return warnings
}

func prepareNewPayer(_ *visit, m proto.Message) error {
	req := m.(*pb.SetPayerRequest)
	if len(req.Resources) == 0 {
		req.Resources = []string{"/resource"}
	}
	return nil
}

// warnOfUnpriced names the resources of a payer that have prices, but none in its currency.
func warnOfUnpriced(payer *pb.Payer) []string {
	if len(payer.GetUnpricedResources()) == 0 {
		return nil
	}
	return []string{"this payer cannot pay for resources that have no price in " + payer.Asset + ": " + resourceNames(payer.UnpricedResources)}
}

// payerRefusalInputs has the input that resolves each reason for which a payer is refused.
var payerRefusalInputs = map[string]string{
	"drops-budget": "most", "drops-resources": "keep_others", "repeats-payer": "keep_others", "ends-payer": "keep_others", "keeps-paying": "keep_others",
	"drops-end": "replace", "drops-shares": "replace", "drops-successor": "replace", "no-price": "source", "overlaps": "end",
}

// aboutPayerInput attaches a refusal to the input that resolves it, if there is one.
func aboutPayerInput(err error) error {
	if refusal, ok := errors.AsType[*fault.Fault](err); ok && payerRefusalInputs[refusal.Details["reason"]] != "" {
		return aboutInput(err, payerRefusalInputs[refusal.Details["reason"]])
	}
	return err
}

func sendPayer(v *visit, req proto.Message) (proto.Message, error) {
	res, err := v.project.SetPayer(v.once(), req.(*pb.SetPayerRequest))
	return res, aboutPayerInput(err)
}

// A changedPayer is the response to a change, with what was true before it.
type changedPayer struct {
	*pb.ChangePayerResponse
	hadDebt bool
}

// sendChangedPayer reads the debt first, because a bill is no longer overdue once the new budget can pay it.
func sendChangedPayer(v *visit, m proto.Message) (proto.Message, error) {
	req := m.(*pb.ChangePayerRequest)
	var changed changedPayer
	// A failed lookup only shortens the answer.
	if stored, _ := (payerRef{req.Project, req.Id}).find(v); stored != nil && req.Most != nil {
		overdue, _ := v.overdueBills(req.Project)
		changed.hadDebt = billing.PayableDebt(overdue, stored.Asset, stored.Resources) != ""
	}
	var err error
	changed.ChangePayerResponse, err = v.project.ChangePayer(v.once(), req)
	return changed, aboutPayerInput(err)
}

func newPayerAnswer(v *visit, vs values, m proto.Message) (done string, warnings []string) {
	res := m.(*pb.SetPayerResponse)
	done = "Set " + vs["source"] + " as a payer for " + sayProject(v, vs, vs["project"]) + ", from " + day(res.FromUnixNanos) + "."
	warnings = warnOfReplacedPayers(res.Replaced)
	if isBackdated := vs["start"] != "" && res.FromUnixNanos <= time.Now().UnixNano(); isBackdated && len(res.Replaced) > 0 {
		warnings = append(warnings, `no money has moved: to refund what the old payer has paid for these days, choose "Move paid charges"`)
	}
	return done, slices.Concat(warnings, warnOfUnpriced(res.Payer), warnOfRevenueAccounts(res.Payer))
}

// endedPayerAnswer returns the answer of a form that ends or removes a payer.
func endedPayerAnswer(verb string) func(*visit, values, proto.Message) (string, []string) {
	return func(_ *visit, _ values, res proto.Message) (done string, warnings []string) {
		payer := res.(*pb.ChangePayerResponse).Before
		return verb + " the payer " + strings.Join(payer.GetAccounts(), ", ") + " for " + resourceNames(payer.GetResources()) + ".", nil
	}
}

// wrongPayerDetour leads from the form that ends a payer to the one that replaces it from its first day.
func wrongPayerDetour(v *visit, vs values) *detour {
	payer, _ := payerRefOf(vs).find(v) // the form's facts report an error
	if payer == nil || !(payerView{payer}).IsVisible() {
		return nil
	}
	return &detour{"An ended payer still pays for its days. Was it set by mistake?", "Replace it from its first day", payerView{payer}.ReplaceAddress()}
}

// mayChangePayer is maySetPayer for the accounts of a stored payer.
func mayChangePayer(v *visit, vs values) (bool, error) {
	payer, err := payerRefOf(vs).find(v)
	if err != nil {
		return false, err
	}
	return maySetPayer(v, values{"project": vs["project"], "source": payer.Accounts[0]})
}

func currentPayer(v *visit, vs values) (values, error) {
	payer, err := payerRefOf(vs).find(v)
	if err != nil {
		return nil, err
	}
	stored := values{"most": money(cmp.Or(payer.Most, "unlimited"), ""), "end": ""}
	if payer.UntilUnixNanos != 0 {
		stored["end"] = dateInput(payer.UntilUnixNanos - 1)
	}
	return stored, nil
}

func changedPayerFacts(v *visit, vs values) ([]field, error) {
	payer, err := payerRefOf(vs).find(v)
	if err != nil {
		return nil, err
	}
	return []field{{"Paid from", strings.Join(payer.Accounts, ", ")}, {"For", resourceNames(payer.Resources)}, {"First day", day(payer.FromUnixNanos)}}, nil
}

// changedPayerAnswer says what the payer pays now.
func changedPayerAnswer(_ *visit, _ values, m proto.Message) (done string, warnings []string) {
	res := m.(changedPayer)
	payer := payerView{res.Payer}
	done = strings.Join(payer.Accounts, ", ") + " now pays " + describeTerms(res.Payer) + "."
	if isHigherBudget(payer.Most, res.Before.Most) && !payer.IsFuture() && res.hadDebt {
		done += " Debts that the old budget caused are paid with the next hourly payment (daily for closed months), as far as the funds go."
	}
	return done, warnOfUnpriced(res.Payer)
}

func describeBudget(most, asset string) string {
	if most == "" || most == "unlimited" {
		return "without a monthly limit"
	}
	return "up to " + money(most, asset) + " a month"
}

func describeTerms(p *pb.Payer) string {
	text := describeBudget(p.Most, p.Asset)
	if p.UntilUnixNanos != 0 {
		text += " until " + lastDay(p.UntilUnixNanos)
	}
	return text
}

// isHigherBudget reports whether a is higher than b. An empty budget is unlimited.
func isHigherBudget(a, b string) bool {
	amountA, limitsA := new(big.Rat).SetString(a)
	amountB, limitsB := new(big.Rat).SetString(b)
	return limitsB && (!limitsA || amountA.Cmp(amountB) > 0)
}
