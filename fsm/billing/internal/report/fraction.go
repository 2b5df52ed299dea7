package report

import (
	"math/big"
	"strconv"

	"acquired/fsm/billing/internal/schema"
)

// fraction is an exact sum of rational numbers. Unlike a big.Rat, it is only reduced to lowest terms when denominators
// differ, because reducing would take most of the time that is spent on a report row.
type fraction struct {
	numerator big.Int
	// denominator is shared, and nil until something is added.
	denominator *big.Int
}

// addProduct adds n times a factor, which must not change afterwards.
func (f *fraction) addProduct(n *big.Int, factor *big.Rat) {
	if f.denominator == nil {
		f.numerator.Mul(n, factor.Num())
		f.denominator = factor.Denom()
		return
	}
	product := new(big.Int).Mul(n, factor.Num())
	if f.denominator.Cmp(factor.Denom()) == 0 {
		f.numerator.Add(&f.numerator, product)
		return
	}
	product.Mul(product, f.denominator)
	f.numerator.Mul(&f.numerator, factor.Denom())
	sum := new(big.Rat).SetFrac(product.Add(product, &f.numerator), new(big.Int).Mul(f.denominator, factor.Denom()))
	f.numerator.Set(sum.Num())
	f.denominator = sum.Denom()
}

// decimalScale is 10^18, because numbers are rounded to 18 decimal places.
const decimalScale = 1_000_000_000_000_000_000

var bigOne, bigDecimalScale = big.NewInt(1), big.NewInt(decimalScale)

// decimalPrinter reuses its memory from one number to the next.
type decimalPrinter struct {
	scaled, rounded, whole, rest big.Int
	text                         []byte
}

// format returns the same text as schema.FormatDecimal.
func (p *decimalPrinter) format(f *fraction) string {
	if f.numerator.Sign() == 0 {
		return "0"
	}
	p.scaled.Mul(&f.numerator, bigDecimalScale)
	p.rounded.QuoRem(p.scaled.Abs(&p.scaled), f.denominator, &p.rest)
	// Round the absolute value up if the remainder is at least half of the denominator.
	if p.rest.Lsh(&p.rest, 1).Cmp(f.denominator) >= 0 {
		p.rounded.Add(&p.rounded, bigOne)
	}
	p.whole.QuoRem(&p.rounded, bigDecimalScale, &p.rest)
	p.text = p.text[:0]
	if f.numerator.Sign() < 0 {
		p.text = append(p.text, '-')
	}
	p.text = p.whole.Append(p.text, 10)
	// Adding decimalScale prints the decimals with a leading 1, which preserves their leading zeros. The decimal point
	// then overwrites that 1.
	point := len(p.text)
	p.text = strconv.AppendUint(p.text, decimalScale+p.rest.Uint64(), 10)
	p.text[point] = '.'
	return schema.TrimZeros(string(p.text))
}
