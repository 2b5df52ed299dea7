package usage

import (
	"cmp"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"acquired/fsm/usage/internal/schema"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// setTerms reads the terms of a metric. It scales them, and per, so that all factors are whole.
func (m *metric) setTerms(req *pb.UsageMetric) (err error) {
	for _, t := range slices.Concat(req.Terms, req.Before) {
		text := t.GetDecimalFactor()
		_, fraction, _ := strings.Cut(schema.TrimZeros(text), ".")
		if text != "" && (!schema.IsDecimal(text) || len(fraction) > schema.MaxDigits || t.Factor != 0) {
			return fault.Invalid.New("factor %s: a term has one factor, with at most %d digits after the point", fault.Quote(text), schema.MaxDigits)
		}
		m.factorDigits = max(m.factorDigits, uint8(len(fraction)))
	}
	if m.per > math.MaxUint64/m.factorScale() {
		return fault.Invalid.New("per %d is too large for factors with %d digits after the point", m.per, m.factorDigits)
	}
	m.per *= m.factorScale()
	terms := req.Terms
	if len(terms) == 0 {
		terms = []*pb.UsageTerm{{Measures: []string{m.name}}}
	}
	if m.terms, err = m.parseTerms(terms); err != nil {
		return err
	}
	m.before, err = m.parseTerms(req.Before)
	return err
}

func (m *metric) factorScale() uint64 { return schema.Pow10(int(m.factorDigits)).Uint64() }

func (m *metric) parseTerms(all []*pb.UsageTerm) (terms []term, err error) {
	for _, t := range all {
		if len(t.GetMeasures()) > schema.MaxFactors {
			return nil, fault.Invalid.New("a term of %d measures: it has at most %d", len(t.Measures), schema.MaxFactors)
		}
		for _, name := range t.GetMeasures() {
			if err := schema.CheckName("measure", name); err != nil {
				return nil, err
			}
		}
		text := cmp.Or(t.GetDecimalFactor(), strconv.FormatInt(cmp.Or(t.GetFactor(), 1), 10))
		factor, _ := new(big.Rat).SetString(text)
		if factor.Mul(factor, new(big.Rat).SetUint64(m.factorScale())); !factor.Num().IsInt64() {
			return nil, fault.Invalid.New("factor %s is too large for a metric whose factors have %d digits after the point", text, m.factorDigits)
		}
		terms = append(terms, term{factor.Num().Int64(), slices.Clone(t.GetMeasures())})
	}
	return terms, nil
}

func (m *metric) describeTerms(terms []term) (all []*pb.UsageTerm) {
	for _, t := range terms {
		shown := &pb.UsageTerm{Measures: t.measures}
		if factor := big.NewRat(t.factor, int64(m.factorScale())); factor.IsInt() && t.factor != 0 {
			shown.Factor = factor.Num().Int64()
		} else {
			shown.DecimalFactor = schema.FormatDecimal(factor)
		}
		all = append(all, shown)
	}
	return all
}
