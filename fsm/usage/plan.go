package usage

import (
	"math/big"
	"slices"
	"strings"

	"acquired/fsm/calendar"
	"acquired/fsm/command"
	"acquired/fsm/kv"
	"acquired/fsm/money"
	"acquired/fsm/path"
	"acquired/fsm/project"
	"acquired/fsm/tree"
	"acquired/fsm/usage/internal/schema"
	"acquired/proto/fault"
)

// PlanID names a version of a plan, for ever.
type PlanID struct {
	// Resource is the birth number of the node of the resource.
	Resource uint64
	Name     string
	Version  uint32
}

// Fields is its [kv.Layout].
func (id *PlanID) Fields(f kv.Fields) kv.Fields {
	return f.Uint(&id.Resource).Text(&id.Name).Uint32(&id.Version)
}

// AppendKey implements kv.Key.
func (id PlanID) AppendKey(b []byte) []byte {
	return kv.AppendUint32Key(kv.StringKey(id.Name).AppendKey(kv.AppendUint64Key(b, id.Resource)), id.Version)
}

// planVersion is a version of a plan: what is counted of the usage of a resource, and what that costs.
type planVersion struct {
	ID PlanID
	// From is when it begins.
	From int64
	// FailWithoutPrice: usage is not counted if who pays has an asset without a price.
	FailWithoutPrice bool
	digits           uint8
	metrics          []metric
	revenue          []revenue
	// number is the version that users see, if that is not the position in ID.Version: see versionNumber.
	number uint32
}

func (p *planVersion) fields(f kv.Fields) kv.Fields {
	f = f.With(p.ID.Fields).Int(&p.From).Bool(&p.FailWithoutPrice).Uint8(&p.digits)
	f = kv.List(f, &p.metrics, schema.MaxMetrics, (*metric).fields)
	f = kv.List(f, &p.revenue, schema.MaxPrices, (*revenue).fields)
	if f.End(p.number == 0 && !slices.ContainsFunc(p.metrics, func(m metric) bool { return m.factorDigits != 0 })) {
		return f
	}
	for i := range p.metrics {
		f = f.Uint8(&p.metrics[i].factorDigits)
	}
	if f.End(p.number == 0) {
		return f
	}
	return f.Uint32(&p.number)
}

// metric is one thing that a plan counts.
type metric struct {
	name, unit string
	function   function
	terms      []term
	// before are the terms of what an interval had until then.
	before []term
	per    uint64
	prices []price
	// factorDigits says that per and all factors were multiplied by 10^factorDigits to make the
	// factors whole. It matters only for display, and is stored at the end of the plan.
	factorDigits uint8
	// revision is the version of the plan since which the metric has been as it is, and since
	// is when that began.
	revision uint32
	since    int64
}

func (m *metric) fields(f kv.Fields) kv.Fields {
	f = f.Text(&m.name, &m.unit).Uint8((*uint8)(&m.function))
	f = kv.List(f, &m.terms, schema.MaxTerms, (*term).fields)
	if m.function == interval {
		f = kv.List(f, &m.before, schema.MaxTerms, (*term).fields)
	}
	return kv.List(f.Uint(&m.per), &m.prices, schema.MaxPrices+maxClassPrices, (*price).fields).Uint32(&m.revision).Int(&m.since)
}

// function says how the quantities of records make one. The numbers are stored.
type function uint8

const (
	sum function = iota
	maximum
	gauge
	interval
)

var functions = [...]string{sum: "sum", maximum: "max", gauge: "gauge", interval: "interval"}

// term is a product.
type term struct {
	factor   int64
	measures []string
}

func (t *term) fields(f kv.Fields) kv.Fields {
	return f.Int(&t.factor).Texts(&t.measures, schema.MaxFactors)
}

// price is what one unit costs, in 10^-priceScale.
type price struct {
	tariff
	amount money.Amount
}

// fields stores a class behind the asset and a space, so that ordinary prices keep their bytes.
func (p *price) fields(f kv.Fields) kv.Fields {
	name := p.asset
	if p.class != "" {
		name += " " + p.class
	}
	f = f.Text(&name)
	if f.Reading() {
		p.asset, p.class, _ = strings.Cut(name, " ")
	}
	return f.Uint(&p.amount.Hi, &p.amount.Lo)
}

// priceScale is how many digits after the point a price has.
const priceScale = 12

// revenue is an account that is paid.
type revenue struct {
	asset string
	scale uint8
	to    project.Paying
}

func (r *revenue) fields(f kv.Fields) kv.Fields {
	return f.Text(&r.asset).Uint8(&r.scale).With(r.to.Fields)
}

var plans = kv.NewTable(&Schema, "usage/plan", (*planVersion).fields,
	func(p planVersion) PlanID { return p.ID }, 0)

// versionByID returns a version that must exist.
func versionByID(r kv.Reader, id PlanID) *planVersion {
	p := plans.Ref(r, id)
	if p == nil {
		panic("usage: there is no plan " + id.Name)
	}
	return p
}

// findVersion gives the version of a plan that counts for usage which ends at a time.
func findVersion(r kv.Reader, resource path.Path, name string, at int64) (*planVersion, error) {
	n := tree.Find(r, resource)
	if n == nil {
		return nil, command.NotFound(resource)
	}
	if p := versionsOf(r, n.Born, name).at(at); p != nil {
		return p, nil
	}
	return nil, fault.NotFound.New("%s has no plan %s at %s", resource, fault.Quote(name), calendar.Format(at)).With("plan", name)
}

// versions are those of a plan, oldest first.
type versions []planVersion

func versionsOf(r kv.Reader, resource uint64, name string) (all versions) {
	name = strings.TrimSuffix(name, unchargedSuffix)
	for p := range plans.From(r, PlanID{resource, name, 0}) {
		if p.ID.Resource != resource || p.ID.Name != name {
			break
		}
		all = append(all, p)
	}
	return all
}

// at gives the version that counts at a time; nil is none.
func (all versions) at(nanos int64) *planVersion {
	for i := len(all) - 1; i >= 0; i-- {
		if all[i].From <= nanos {
			return &all[i]
		}
	}
	return nil
}

// PaidTo gives the account that is paid in an asset.
func (p *planVersion) PaidTo(asset string) (to project.Paying, ok bool) {
	if i := p.revenueIn(asset); i >= 0 {
		return p.revenue[i].to, true
	}
	return to, false
}

func (p *planVersion) revenueIn(asset string) int {
	return slices.IndexFunc(p.revenue, func(r revenue) bool { return r.asset == asset })
}

// HasPrice says whether all that the plan has a price for has one in the asset.
func (p *planVersion) HasPrice(asset string) bool {
	return !slices.ContainsFunc(p.metrics, func(m metric) bool { return len(m.prices) > 0 && m.priceIn(asset) < 0 })
}

func (m *metric) priceIn(asset string) int {
	return slices.IndexFunc(m.prices, func(p price) bool { return p.tariff == tariff{asset: asset} })
}

// Measure is how much there was of something, as a whole number.
type Measure struct {
	Name     string
	Quantity *big.Int
}

// Rounding is what becomes of a part of the smallest unit.
type Rounding bool

// Down leaves it out, Up makes it a whole one.
const (
	Down Rounding = false
	Up   Rounding = true
)

// Cost gives what one record costs, in 10^-9 of the minor unit of the asset. Only sums count: what
// a max or a gauge costs depends on other records. What has no price in the asset is free, and
// less than nothing costs nothing.
func (p *planVersion) Cost(asset string, measures []Measure, to Rounding) (money.Amount, error) {
	scaled := make([]Measure, len(measures))
	for i, m := range measures {
		scaled[i] = Measure{m.Name, new(big.Int).Mul(m.Quantity, schema.Pow10(int(p.digits)))}
	}
	total := new(big.Rat)
	for i := range p.metrics {
		if m := &p.metrics[i]; m.function == sum {
			total.Add(total, p.price(m, asset, m.quantity(scaled, p.digits)))
		}
	}
	total = p.minor(asset, total)
	cost := rounded(total.Mul(total, new(big.Rat).SetInt(schema.Pow10(9))), to)
	switch {
	case cost.Sign() < 0:
		return money.Amount{}, nil
	case cost.BitLen() > 128:
		return money.Amount{}, fault.Invalid.New("what was used costs more than can be counted")
	}
	return money.FromBig(cost), nil
}

// price gives what a quantity of a metric costs in an asset.
func (p *planVersion) price(m *metric, asset string, quantity *big.Int) *big.Rat {
	at := m.priceIn(asset)
	if at < 0 {
		return new(big.Rat)
	}
	cost := new(big.Int).Mul(quantity, m.prices[at].amount.Big())
	return new(big.Rat).SetFrac(cost, new(big.Int).Mul(m.divisor(p.digits), schema.Pow10(priceScale)))
}

// minor gives an amount in minor units of the asset.
func (p *planVersion) minor(asset string, amount *big.Rat) *big.Rat {
	if to := p.revenueIn(asset); to >= 0 {
		amount.Mul(amount, new(big.Rat).SetInt(schema.Pow10(int(p.revenue[to].scale))))
	}
	return amount
}

// divisor is how much of a quantity is one unit.
func (m *metric) divisor(digits uint8) *big.Int {
	return new(big.Int).Mul(new(big.Int).SetUint64(m.per), schema.Pow10(int(digits)*m.factors()))
}

// units gives a quantity in units.
func (m *metric) units(quantity *big.Int, digits uint8) *big.Rat {
	return new(big.Rat).SetFrac(quantity, m.divisor(digits))
}

// factors is how many measures the longest term has.
func (m *metric) factors() (most int) {
	for _, terms := range [...][]term{m.terms, m.before} {
		for _, t := range terms {
			most = max(most, len(t.measures))
		}
	}
	return most
}

// quantity gives that of a record, whose measures are in 10^-digits. It is a whole number, of
// which a divisor makes one unit.
func (m *metric) quantity(measures []Measure, digits uint8) *big.Int {
	return m.add(m.terms, measures, digits)
}

func (m *metric) add(terms []term, measures []Measure, digits uint8) *big.Int {
	total := new(big.Int)
	for _, t := range terms {
		product := big.NewInt(t.factor)
		for _, name := range t.measures {
			i := slices.IndexFunc(measures, func(m Measure) bool { return m.Name == name })
			if i < 0 {
				product.SetInt64(0)
				break
			}
			product.Mul(product, measures[i].Quantity)
		}
		total.Add(total, product.Mul(product, schema.Pow10(int(digits)*(m.factors()-len(t.measures)))))
	}
	return total
}

// costOfQuantities returns the units of work that the arithmetic of quantities takes.
func (p *planVersion) costOfQuantities() (units int) {
	for i := range p.metrics {
		units += 24 + 12*(len(p.metrics[i].terms)+len(p.metrics[i].before))
	}
	return units
}

// quantities gives those of a record: one for each metric, and then what each interval had before.
func (p *planVersion) quantities(measures []Measure) (all []*big.Int) {
	for i := range p.metrics {
		all = append(all, p.metrics[i].quantity(measures, p.digits))
	}
	for i := range p.metrics {
		if m := &p.metrics[i]; m.function == interval {
			all = append(all, m.add(m.before, measures, p.digits))
		}
	}
	return all
}

// before says which of the quantities is what an interval had before.
func (p *planVersion) before(metric int) int {
	at := len(p.metrics)
	for i := range metric {
		if p.metrics[i].function == interval {
			at++
		}
	}
	return at
}

func rounded(r *big.Rat, to Rounding) *big.Int {
	if to == Up {
		return new(big.Int).Neg(rounded(new(big.Rat).Neg(r), Down))
	}
	return new(big.Int).Div(r.Num(), r.Denom()) // which rounds down, as denominators are positive
}
