package usage

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"acquired/fsm/acl"
	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/ledger"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// PutPlan makes a plan, or its next version.
var PutPlan = command.Since(2, command.Audited(command.Define(&Commands, "usage.put_plan", mayPutPlan, putPlan), notePlan))

// Plans lists the plans of a resource.
var Plans = command.DefineQuery(&Commands, "usage.plans", maySeePlans, listPlans)

func notePlan(req *pb.PutPlanRequest) *command.Note {
	n := &command.Note{What: "put plan " + req.GetPlan().GetName() + " of " + req.GetPlan().GetResource()}
	for _, s := range append([]string{req.GetPlan().GetResource()}, req.GetPlan().GetRevenue()...) {
		if p, err := path.Parse(s); err == nil {
			n.Accounts = append(n.Accounts, p)
		}
	}
	return n
}

// mayPutPlan: what the accounts earned is paid back from them when usage is corrected.
func mayPutPlan(_ kv.Reader, req *pb.PutPlanRequest) ([]command.Need, error) {
	plan := req.GetPlan()
	resource, err := schema.ParseResource(plan.GetResource())
	if err != nil {
		return nil, err
	}
	if _, err := parsePlan(plan); err != nil {
		return nil, err
	}
	needs := []command.Need{{Operation: command.Admin, Path: resource}}
	for _, s := range plan.Revenue {
		account, err := path.ParseBelow(ledger.Accounts, "revenue account", s)
		if err != nil {
			return nil, err
		}
		needs = append(needs, command.Need{Operation: command.Spend, Path: account})
	}
	return needs, nil
}

// What becomes of usage without a price.
const (
	free = "free"
	fail = "fail"
)

// parsePlan reads what is the same in any state.
func parsePlan(req *pb.UsagePlan) (p planVersion, err error) {
	p = planVersion{ID: PlanID{Name: req.Name}, From: req.FromUnixNanos, FailWithoutPrice: req.WithoutPrice == fail, digits: uint8(req.Digits)}
	switch {
	case req.Version != 0:
		return p, fault.Invalid.New("the version of a plan is not chosen: leave it out")
	case req.FromUnixNanos < 0 || req.FromUnixNanos%calendar.Second != 0:
		return p, fault.Invalid.New("the plan begins at %s: it begins at a whole second after 1970", calendar.Format(req.FromUnixNanos))
	case req.Digits > schema.MaxDigits:
		return p, fault.Invalid.New("digits %d: a measure has at most %d digits after the point", req.Digits, schema.MaxDigits)
	case req.WithoutPrice != free && req.WithoutPrice != fail:
		return p, fault.Invalid.New(`without_price %s: it is "free" or "fail"`, fault.Quote(req.WithoutPrice))
	case len(req.Metrics) < 1 || len(req.Metrics) > schema.MaxMetrics:
		return p, fault.Invalid.New("%d metrics: a plan has 1 to %d", len(req.Metrics), schema.MaxMetrics)
	case len(req.Revenue) > schema.MaxPrices:
		return p, fault.Invalid.New("%d revenue accounts: a plan has at most %d", len(req.Revenue), schema.MaxPrices)
	}
	if err := schema.CheckName("plan", req.Name); err != nil {
		return p, err
	}
	for _, one := range req.Metrics {
		m, err := parseMetric(one)
		switch {
		case err != nil:
			return p, fault.In("metric "+fault.Quote(one.GetName()), err)
		case p.metric(m.name) != nil:
			return p, fault.Invalid.New("metric %s is there twice", m.name)
		}
		p.metrics = append(p.metrics, m)
	}
	return p, nil
}

// metric gives that of a name; nil is none.
func (p *planVersion) metric(name string) *metric {
	i := slices.IndexFunc(p.metrics, func(m metric) bool { return m.name == name })
	if i < 0 {
		return nil
	}
	return &p.metrics[i]
}

func parseMetric(req *pb.UsageMetric) (m metric, err error) {
	m = metric{name: req.GetName(), unit: req.GetUnit(), per: cmp.Or(req.GetPer(), 1)}
	if err := schema.CheckName("metric", m.name); err != nil {
		return m, err
	}
	if err := schema.CheckLabel("unit", m.unit, 0); err != nil {
		return m, err
	}
	i := slices.Index(functions[:], req.Function)
	switch {
	case i < 0:
		return m, fault.Invalid.New("function %s: it is sum, max, gauge or interval", fault.Quote(req.Function))
	case len(req.Terms) > schema.MaxTerms || len(req.Before) > schema.MaxTerms:
		return m, fault.Invalid.New("%d terms: there are at most %d", max(len(req.Terms), len(req.Before)), schema.MaxTerms)
	case (function(i) == interval) != (len(req.Before) > 0):
		return m, fault.Invalid.New("an interval, and nothing else, has the terms of what there was before")
	case len(req.CorrectedPrices) > 0:
		return m, fault.Invalid.New("corrected prices cannot be put: leave them out")
	case len(req.Prices) > schema.MaxPrices:
		return m, fault.Invalid.New("%d prices: there are at most %d", len(req.Prices), schema.MaxPrices)
	}
	m.function = function(i)
	if err := m.setTerms(req); err != nil {
		return m, err
	}
	for _, one := range req.Prices {
		amount, err := money.Parse(one.GetAmount(), priceScale)
		switch {
		case err != nil:
			return m, fault.In("price in "+fault.Quote(one.GetAsset()), err)
		case m.priceIn(one.Asset) >= 0:
			return m, fault.Invalid.New("there are two prices in %s", one.Asset)
		}
		m.prices = append(m.prices, price{tariff{asset: one.Asset}, amount})
	}
	return m, m.addClassPrices(req.ClassPrices)
}

func putPlan(tx *command.Tx, req *pb.PutPlanRequest) (*pb.PutPlanResponse, error) {
	resource, err := schema.ParseResource(req.Plan.Resource)
	if err != nil {
		return nil, err
	}
	next, err := parsePlan(req.Plan)
	if err != nil {
		return nil, err
	}
	n := tree.Find(tx, resource)
	if n == nil { // the caller is an operator
		return nil, command.NotFound(resource)
	}
	next.ID.Resource = n.Born
	if err := next.setRevenue(tx, req.Plan.Revenue); err != nil {
		return nil, err
	}
	all := versionsOf(tx, n.Born, next.ID.Name)
	put := &next
	switch {
	case len(all) == 0:
		if err := roomForPlan(tx, resource, n.Born); err != nil {
			return nil, err
		}
		next.number = all.nextNumber(tx, next.ID)
		next.follow(&planVersion{}, 1)
		plans.Insert(tx.Tx, next)
	case tx.Format < 3:
		put, err = all.appendFormat2(tx, next)
	default:
		put, err = all.insert(tx, next)
	}
	if err != nil {
		return nil, err
	}
	return &pb.PutPlanResponse{Index: tx.Index, Version: put.versionNumber(), FromUnixNanos: put.From}, nil
}

// setRevenue finds the accounts that are paid, and refuses prices in assets that none holds.
func (p *planVersion) setRevenue(r kv.Reader, accounts []string) error {
	for _, s := range accounts {
		at, err := path.Parse(s)
		if err != nil {
			return err
		}
		id, asset, scale, err := ledger.AccountAt(r, at)
		switch {
		case err != nil:
			return err
		case p.revenueIn(asset) >= 0:
			return fault.Invalid.New("two revenue accounts hold %s", asset)
		}
		p.revenue = append(p.revenue, revenue{asset, scale, project.Paying{ID: id, Path: at}})
	}
	for _, m := range p.metrics {
		for _, one := range m.prices {
			if p.revenueIn(one.asset) < 0 {
				return fault.Invalid.New("metric %s has a price in %s, and no revenue account holds that", m.name, fault.Quote(one.asset))
			}
		}
	}
	return nil
}

func roomForPlan(r kv.Reader, resource path.Path, born uint64) error {
	count, before := 0, ""
	for p := range plans.From(r, PlanID{Resource: born}) {
		if p.ID.Resource != born {
			break
		}
		if p.ID.Name != before {
			count, before = count+1, p.ID.Name
		}
	}
	if count >= schema.MaxPlans {
		return fault.Exhausted.New("%s has %d plans, which is the most", resource, count).With("path", string(resource))
	}
	return nil
}

// says says whether a version says the same as another that may begin at another time.
func (p *planVersion) says(other planVersion) bool {
	if other.From != 0 && other.From != p.From {
		return false
	}
	return p.FailWithoutPrice == other.FailWithoutPrice && p.digits == other.digits && slices.Equal(p.revenue, other.revenue) &&
		slices.EqualFunc(p.metrics, other.metrics, func(a, b metric) bool { return a.is(&b) })
}

// is says whether a metric is counted and priced as another. Its unit is only a word.
func (m *metric) is(other *metric) bool {
	return m.name == other.name && m.unit == other.unit && m.counts(other) && slices.Equal(m.prices, other.prices)
}

// counts says whether a metric counts the same as another.
func (m *metric) counts(other *metric) bool {
	same := func(a, b term) bool { return a.factor == b.factor && slices.Equal(a.measures, b.measures) }
	return m.function == other.function && m.per == other.per && slices.EqualFunc(m.terms, other.terms, same) && slices.EqualFunc(m.before, other.before, same)
}

// begin says when the version begins that follows another. Usage may be reported until the end
// of the day, so a price that began today could change what was counted.
func (p *planVersion) begin(last *planVersion, now int64) error {
	tomorrow := calendar.NextDay(now)
	if p.From == 0 {
		p.From = max(tomorrow, last.From)
	}
	switch {
	case last.ID.Version >= schema.MaxVersions:
		return fault.Exhausted.New("plan %s has %d versions, which is the most", p.ID.Name, last.ID.Version)
	case p.From < tomorrow:
		return fault.Conflict.New("version %d of plan %s begins at %s: it can begin at %s or later, as prices do not change what was counted",
			cmp.Or(p.number, last.ID.Version+1), p.ID.Name, calendar.Format(p.From), calendar.Format(tomorrow))
	case p.From < last.From:
		return fault.Conflict.New("version %d of plan %s begins at %s, and the one before it at %s",
			cmp.Or(p.number, last.ID.Version+1), p.ID.Name, calendar.Format(p.From), calendar.Format(last.From))
	case p.digits != last.digits:
		return fault.Conflict.New("plan %s has measures of %d digits: that stays", p.ID.Name, last.digits)
	}
	for i := range last.metrics {
		was := &last.metrics[i]
		is := p.metric(was.name)
		month, _ := calendar.Month(p.From)
		switch {
		case is == nil && was.function == gauge:
			return fault.Conflict.New("metric %s is a gauge, which may still run: it stays in the plan", was.name)
		case is == nil:
		case is.function != was.function, was.function == gauge && !is.counts(was):
			return fault.Conflict.New("metric %s counts in another way: give it another name", was.name)
		case (was.function == maximum || was.function == interval) && !is.is(was) && p.From != month:
			return fault.Conflict.New("metric %s is of a whole month: it changes when a month begins, not at %s", was.name, calendar.Format(p.From))
		}
	}
	return nil
}

// follow sets the position of the version. What it leaves as it was keeps its revision.
func (p *planVersion) follow(last *planVersion, version uint32) {
	p.ID.Version = version
	for i := range p.metrics {
		m := &p.metrics[i]
		m.revision, m.since = version, p.From
		if was := last.metric(m.name); was != nil && was.is(m) {
			m.revision, m.since = was.revision, was.since
		}
	}
}

func maySeePlans(_ kv.Reader, req *pb.PlansRequest) ([]command.Need, error) {
	if _, err := command.Lines(req.Limit); err != nil {
		return nil, err
	}
	if _, err := planAfter(req); err != nil {
		return nil, err
	}
	resource, err := schema.ParseResource(req.Resource)
	return []command.Need{{Operation: command.View, Path: resource}}, err
}

// planAfter reads the cursor of a list of plans: "VERSION NAME", what was given last.
func planAfter(req *pb.PlansRequest) (after PlanID, err error) {
	after.Name = req.Name
	if req.Cursor == "" {
		return after, nil
	}
	for i := range len(req.Cursor) {
		if req.Cursor[i] != ' ' {
			continue
		}
		version, err := strconv.ParseUint(req.Cursor[:i], 10, 32)
		after.Name, after.Version = req.Cursor[i+1:], uint32(version)
		if err != nil || schema.CheckName("plan", after.Name) != nil || after.Version == math.MaxUint32 {
			break
		}
		after.Version++
		return after, nil
	}
	return after, command.BadCursor(req.Cursor)
}

func listPlans(v *command.Reading, req *pb.PlansRequest) (*pb.PlansResponse, error) {
	most, _ := command.Lines(req.Limit)
	resource, _ := schema.ParseResource(req.Resource)
	n := tree.Find(v, resource)
	if n == nil {
		return nil, command.NotFound(resource)
	}
	after, _ := planAfter(req)
	after.Resource = n.Born
	res, told := &pb.PlansResponse{}, acl.NamesFor(v, &v.Caller, v.Time)
	var last PlanID
	for p := range plans.From(v, after) {
		if p.ID.Resource != n.Born || req.Name != "" && p.ID.Name != req.Name {
			break
		}
		if len(res.Plans) == most {
			res.Cursor = strconv.FormatUint(uint64(last.Version), 10) + " " + last.Name
			break
		}
		res.Plans = append(res.Plans, p.describe(v, resource, told))
		last = p.ID
	}
	return res, nil
}

// describe gives the plan as the API has it.
func (p *planVersion) describe(r kv.Reader, resource path.Path, told *acl.Names) *pb.UsagePlan {
	shown := &pb.UsagePlan{
		Resource: string(resource), Name: p.ID.Name, Version: p.versionNumber(), FromUnixNanos: p.From, WithoutPrice: free, Digits: uint32(p.digits),
	}
	if p.FailWithoutPrice {
		shown.WithoutPrice = fail
	}
	for _, one := range p.revenue {
		shown.Revenue = append(shown.Revenue, told.Of(one.to.Path))
	}
	for _, m := range p.metrics {
		one := &pb.UsageMetric{Name: m.name, Unit: m.unit, Function: functions[m.function], Per: m.per / m.factorScale(), CorrectedPrices: p.describeCorrections(r, &m)}
		one.Terms, one.Before = m.describeTerms(m.terms), m.describeTerms(m.before)
		for _, of := range m.prices {
			amount := schema.TrimZeros(of.amount.Format(priceScale))
			if of.class == "" {
				one.Prices = append(one.Prices, &pb.UsagePrice{Asset: of.asset, Amount: amount})
			} else {
				one.ClassPrices = append(one.ClassPrices, &pb.ClassPrice{Class: of.class, Asset: of.asset, Amount: amount})
			}
		}
		shown.Metrics = append(shown.Metrics, one)
	}
	return shown
}
