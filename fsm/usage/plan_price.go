package usage

import (
	"cmp"
	"slices"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/system"
	"acquired/fsm/usage/internal/plan"
	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// CorrectPrice replaces the price of a metric for whole months, and adjusts the bills.
var CorrectPrice = command.Since(3, command.Audited(command.Define(&Commands, "usage.correct_price", mayCorrectPrice, correctPrice), notePrice))

// PreviewPrice returns what CorrectPrice would change.
var PreviewPrice = command.DefineQuery(&Commands, "usage.preview_price", mayPreviewPrice,
	func(v *command.Reading, req *pb.CorrectPriceRequest) (*pb.CorrectPriceResponse, error) {
		c := newCounting(v.Trial(max(3, system.CurrentFormat(v))))
		if err := c.repriceAtOnce(req); err != nil {
			return nil, err
		}
		return &pb.CorrectPriceResponse{Index: v.Index, Changes: c.bookCorrections()}, nil
	})

// maxRepriced is how many bills a preview can touch, and a price correction before format 4.
const maxRepriced = 20_000

// correctedPrice overrides the prices of a metric's revision for the usage of one month. The plan's
// version stays as it is, because jobs keep the price of their submission.
type correctedPrice struct {
	key    priceKey
	prices []plan.Price
}

func (p *correctedPrice) fields(f kv.Fields) kv.Fields {
	f = f.With(p.key.revision.Fields).Text(&p.key.metric).Int(&p.key.month)
	return kv.List(f, &p.prices, schema.MaxPrices+plan.MaxClassPrices, (*plan.Price).Fields)
}

type priceKey struct {
	revision plan.PlanID
	metric   string
	month    int64
}

// AppendKey implements kv.Key.
func (k priceKey) AppendKey(b []byte) []byte {
	return kv.AppendUint64Key(kv.StringKey(k.metric).AppendKey(k.revision.AppendKey(b)), uint64(k.month))
}

var correctedPrices = kv.NewTable(&Schema, "usage/corrected_price", (*correctedPrice).fields,
	func(p correctedPrice) priceKey { return p.key }, kv.Resident)

// pricedMetric returns a revision of a metric with the prices that apply to a project's usage of a month.
func pricedMetric(r kv.Reader, versions plan.Versions, project uint64, name string, revision uint32, month int64) (*plan.Version, *plan.Metric) {
	version, m := versions.Revision(name, revision)
	if p := correctedPriceFor(r, project, priceKey{version.ID, name, month}); p != nil {
		corrected := *m
		corrected.Prices = p.prices
		m = &corrected
	}
	return version, m
}

// describeCorrectedPrices lists the prices that replace those of a plan's metric.
func describeCorrectedPrices(r kv.Reader, version *plan.Version, m *plan.Metric) (list []*pb.CorrectedPrice) {
	revision := plan.PlanID{Resource: version.ID.Resource, Name: version.ID.Name, Version: m.Revision}
	for c := range correctedPrices.Between(r, priceKey{revision, m.Name, 0}, priceKey{revision, m.Name, schema.MaxTime}) {
		for _, one := range c.prices {
			if one.Amount != m.ForClass(one.Class).UnitPrice(one.Asset) {
				amount := schema.TrimZeros(one.Amount.Format(plan.PriceScale))
				list = append(list, &pb.CorrectedPrice{Month: schema.MonthName(c.key.month), Asset: one.Asset, Amount: amount, Class: one.Class})
			}
		}
	}
	return list
}

func mayCorrectPrice(r kv.Reader, req *pb.CorrectPriceRequest) ([]command.Need, error) {
	if err := schema.CheckLabel("reason", req.Reason, 1); err != nil {
		return nil, err
	}
	return mayPreviewPrice(r, req)
}

func mayPreviewPrice(_ kv.Reader, req *pb.CorrectPriceRequest) ([]command.Need, error) {
	if err := cmp.Or(schema.CheckName("plan", req.Name), schema.CheckName("metric", req.Metric)); err != nil {
		return nil, err
	}
	if _, err := money.Parse(req.Price, plan.PriceScale); err != nil {
		return nil, fault.In("price", err)
	}
	if _, _, err := correctedMonths(req, 0); err != nil {
		return nil, err
	}
	return schema.NeedAdmin(req.Resource)
}

func correctedMonths(req *pb.CorrectPriceRequest, now int64) (from, until int64, err error) {
	if from, until, err = monthsOf(&pb.UsageReportRequest{FromUnixNanos: req.FromUnixNanos, UntilUnixNanos: req.UntilUnixNanos}, now); err != nil || from < 0 || req.FromUnixNanos == 0 && req.UntilUnixNanos != 0 {
		err = fault.Invalid.New("a price is corrected for 1 to %d whole months (UTC)", maxMonths)
	}
	return from, until, err
}

func notePrice(req *pb.CorrectPriceRequest) *command.Note {
	months := "the current month"
	if from, until, err := correctedMonths(req, 0); err == nil && from != 0 {
		months = schema.MonthName(from) + " to " + schema.MonthName(until-1)
	}
	if req.Class != "" {
		months = "class " + req.Class + " in " + months
	}
	return schema.NoteAbout("correct the price of "+req.Metric+" in plan "+req.Name+" of "+req.Resource+" to "+req.Price+" for "+months+": "+req.Reason, req.Resource)
}

func correctPrice(tx *command.Tx, req *pb.CorrectPriceRequest) (*pb.CorrectPriceResponse, error) {
	if tx.Format >= 4 {
		return startRepricing(tx, req)
	}
	c := newCounting(tx)
	if err := c.repriceAtOnce(req); err != nil {
		return nil, err
	}
	res := &pb.CorrectPriceResponse{Index: tx.Index, Changes: c.bookCorrections()}
	c.settleChanged()
	return res, nil
}

// repriceAtOnce corrects the price for all projects.
func (c *counting) repriceAtOnce(req *pb.CorrectPriceRequest) error {
	job, prices, err := c.planRepricing(req)
	if err != nil {
		return err
	}
	for l := range job.lines(c.tx) {
		c.watchPriced(&job, &l)
		if len(c.snapshots) > maxRepriced {
			return fault.Exhausted.New("the correction touches more than %d bills: correct fewer months at a time", maxRepriced)
		}
	}
	for _, p := range prices {
		correctedPrices.Put(c.tx.Tx, p)
	}
	c.touchRepriced(job.metric)
	return nil
}

// planRepricing checks a correction, and returns it with the new prices.
func (c *counting) planRepricing(req *pb.CorrectPriceRequest) (job repricing, changed []correctedPrice, err error) {
	resource, err := schema.FindResource(c.tx, req.Resource)
	if err != nil {
		return job, nil, err
	}
	versions := c.versions(resource.Born, req.Name)
	only := versions.IndexOf(req.Version)
	if len(versions) == 0 || req.Version != 0 && only < 0 {
		return job, nil, plan.VersionNotFound(req.Resource, req.Name, req.Version)
	}
	from, until, _ := correctedMonths(req, c.tx.Time)
	if _, over := calendar.Month(c.tx.Time); until > over {
		return job, nil, fault.Conflict.New("%s has not begun: set future prices with acquired usage plan put", schema.MonthName(until-1))
	}
	if err := checkNotRepricing(c.tx, resource); err != nil {
		return job, nil, err
	}
	for month := from; month < until; _, month = calendar.Month(month) {
		for _, w := range versions.Windows(req.Metric, month) {
			if req.Version != 0 {
				if m := versions[only].Metric(req.Metric); m == nil || m.Revision != w.Revision {
					continue
				}
			}
			if w.From >= calendar.NextDay(c.tx.Time) {
				continue
			}
			version, m := pricedMetric(c.tx, versions, 0, req.Metric, w.Revision, month)
			prices, err := version.WithPrice(m.Prices, req)
			if err != nil {
				return job, nil, err
			}
			changed = append(changed, correctedPrice{priceKey{version.ID, m.Name, month}, prices})
		}
	}
	if len(changed) == 0 {
		return job, nil, fault.NotFound.New("no such price of metric %s of plan %s applied from %s to %s", req.Metric, req.Name, schema.MonthName(from), schema.MonthName(until-1))
	}
	return repricing{resource: resource.Born, plan: req.Name, metric: req.Metric, from: from, until: until}, changed, nil
}

// watchPriced takes a snapshot of each bill on which a line may have usage that is being repriced.
func (c *counting) watchPriced(job *repricing, l *line) {
	if l.key.Plan != job.plan || l.key.metric != job.metric || l.key.paid {
		return
	}
	c.listChanges, c.repriced = true, true
	s := &series{seriesNames: seriesNames{project: l.key.Project, resource: job.resource, plan: l.key.Plan}, Paths: l.Paths}
	if l.rate.Sign() != 0 { // a gauge runs on through months that have no row
		for month := max(job.from, l.key.month); month < job.until; _, month = calendar.Month(month) {
			c.watch(s, month)
		}
	}
	if month := usageMonth(l.key.month, l.key.late); job.from <= month && month < job.until {
		c.watch(s, l.key.month)
	}
}

// touchRepriced sorts the snapshots, and schedules the settlement of the bills that have the metric.
func (c *counting) touchRepriced(metric string) {
	slices.SortFunc(c.snapshots, func(a, b snapshot) int {
		return cmp.Or(cmp.Compare(a.ProjectPath, b.ProjectPath), cmp.Compare(a.key.Month, b.key.Month), cmp.Compare(a.key.Project, b.key.Project))
	})
	for _, s := range c.snapshots {
		if slices.ContainsFunc(s.shares, func(one share) bool { return one.key.metric == metric && one.n.Sign() != 0 }) {
			c.touchBill(s.key, s.Paths)
		}
	}
}
