package priceplan

import (
	"cmp"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/billing/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// SetTerms parses the terms of a metric: the products of a factor and some measures whose sum is the metric's quantity.
// It multiplies all factors and the divisor Per by the same power of 10, so that the factors are whole numbers. For
// example, the factor 0.25 with a Per of 1 becomes 25 with a Per of 100.
func (m *Metric) SetTerms(req *pb.UsageMetric) (err error) {
	for _, t := range slices.Concat(req.Terms, req.Before) {
		text := t.GetDecimalFactor()
		_, fraction, _ := strings.Cut(schema.TrimZeros(text), ".")
		if text != "" && (!schema.IsDecimal(text) || len(fraction) > schema.MaxDigits || t.Factor != 0) {
			return fault.Invalid.New("factor %s is not valid: it must be a number with at most %d decimal places, and a term can have only one factor", fault.Quote(text), schema.MaxDigits)
		}
		m.FactorDigits = max(m.FactorDigits, uint8(len(fraction)))
	}
	if m.Per > math.MaxUint64/m.FactorScale() {
		return fault.Invalid.New(`the metric's "per" value %d is too large for factors with %d decimal places`, m.Per, m.FactorDigits)
	}
	m.Per *= m.FactorScale()
	terms := req.Terms
	// By default, a metric counts the measure that has the metric's name.
	if len(terms) == 0 {
		terms = []*pb.UsageTerm{{Measures: []string{m.Name}}}
	}
	if m.Terms, err = m.parseTerms(terms); err != nil {
		return err
	}
	m.Before, err = m.parseTerms(req.Before)
	return err
}

// FactorScale returns the number by which Per and the factors were multiplied to make the factors whole.
func (m *Metric) FactorScale() uint64 { return schema.Pow10(int(m.FactorDigits)).Uint64() }

func (m *Metric) parseTerms(all []*pb.UsageTerm) (terms []Term, err error) {
	for _, t := range all {
		if len(t.GetMeasures()) > schema.MaxFactors {
			return nil, fault.Invalid.New("too many measures in a term: %d given, and the limit is %d", len(t.Measures), schema.MaxFactors)
		}
		for _, name := range t.GetMeasures() {
			if err := schema.CheckName("measure", name); err != nil {
				return nil, err
			}
		}
		text := cmp.Or(t.GetDecimalFactor(), strconv.FormatInt(cmp.Or(t.GetFactor(), 1), 10))
		factor, _ := new(big.Rat).SetString(text)
		factor.Mul(factor, new(big.Rat).SetUint64(m.FactorScale()))
		if !factor.Num().IsInt64() {
			return nil, fault.Invalid.New("factor %s is too large for a metric whose factors have %d decimal places", text, m.FactorDigits)
		}
		terms = append(terms, Term{factor.Num().Int64(), slices.Clone(t.GetMeasures())})
	}
	return terms, nil
}

// DescribeTerms returns terms as the API shows them.
func (m *Metric) DescribeTerms(terms []Term) (all []*pb.UsageTerm) {
	for _, t := range terms {
		shown := &pb.UsageTerm{Measures: t.Measures}
		if factor := big.NewRat(t.Factor, int64(m.FactorScale())); factor.IsInt() && t.Factor != 0 {
			shown.Factor = factor.Num().Int64()
		} else {
			shown.DecimalFactor = schema.FormatDecimal(factor)
		}
		all = append(all, shown)
	}
	return all
}

// Formula returns terms as a sum of products.
func (m *Metric) Formula(terms []Term) string {
	var products []string
	for _, t := range m.DescribeTerms(terms) {
		factors := t.Measures
		switch {
		case t.DecimalFactor != "":
			factors = append([]string{t.DecimalFactor}, factors...)
		case t.Factor != 1 || len(factors) == 0:
			factors = append([]string{strconv.FormatInt(t.Factor, 10)}, factors...)
		}
		products = append(products, strings.Join(factors, " * "))
	}
	return strings.Join(products, " + ")
}
