package ledger

import (
	"math/big"

	"acquired/fsm/core/money"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

func checkExchange(s *pb.Exchange) error {
	for _, account := range [...]struct{ field, path string }{
		{"debit", s.Debit}, {"broker_credit", s.BrokerCredit}, {"broker_debit", s.BrokerDebit}, {"credit", s.Credit},
	} {
		if err := checkAccountField(account.field, account.path); err != nil {
			return err
		}
	}
	if err := checkPositive("amount", s.Amount); err != nil {
		return err
	}
	if s.RateNumerator == 0 || s.RateDenominator == 0 {
		return fault.Invalid.New("invalid rate %d/%d: the numerator and the denominator must be greater than zero", s.RateNumerator, s.RateDenominator)
	}
	return checkEntry(s.EffectiveUnixNanos, s.Description)
}

// exchange converts an amount to another asset through a broker, who receives one asset and pays out the
// other. It requires Spend on both paying accounts.
func (o *operation) exchange(s *pb.Exchange) (stepResult, error) {
	if err := o.maySpend(s.Debit); err != nil {
		return stepResult{}, fault.In("debit", err)
	}
	if err := o.maySpend(s.BrokerDebit); err != nil {
		return stepResult{}, fault.In("broker_debit", err)
	}
	d, err := o.dealOf(s)
	if err != nil {
		return stepResult{}, err
	}
	if err := mustBeOpen(d.debit, d.brokerCredit, d.brokerDebit, d.credit); err != nil {
		return stepResult{}, err
	}
	if err := o.setEffectiveTime(s.EffectiveUnixNanos); err != nil {
		return stepResult{}, err
	}
	o.current.document, o.current.description = s.Id, s.Description
	if err := o.settle(&d); err != nil {
		return stepResult{}, err
	}
	return stepResult{amount: d.received.Format(d.credit.bookAsset.scale), hash: o.storeDocument(o.exchangeTerms(&d, s))}, nil
}

// deal holds the resolved accounts and amounts of an exchange. It consists of two payments: from debit to
// brokerCredit in the given asset, and from brokerDebit to credit in the received asset.
type deal struct {
	debit, brokerCredit *bookAccount
	given               money.Amount
	brokerDebit, credit *bookAccount
	received            money.Amount
	// remainder is the amount lost to rounding, in minor units of the received asset.
	remainder *big.Rat
}

// dealOf loads and validates the four accounts of an exchange, and computes its amounts.
func (o *operation) dealOf(s *pb.Exchange) (d deal, err error) {
	for _, account := range [...]struct {
		field, path string
		target      **bookAccount
	}{
		{"debit", s.Debit, &d.debit}, {"broker_credit", s.BrokerCredit, &d.brokerCredit},
		{"broker_debit", s.BrokerDebit, &d.brokerDebit}, {"credit", s.Credit, &d.credit},
	} {
		if *account.target, err = o.visibleAccount(account.path); err != nil {
			return d, fault.In(account.field, err)
		}
	}
	if err := checkParties("", []*bookAccount{d.debit}, []*bookAccount{d.brokerCredit}); err != nil {
		return d, err
	}
	if err := checkParties("", []*bookAccount{d.brokerDebit}, []*bookAccount{d.credit}); err != nil {
		return d, err
	}
	if d.debit.asset == d.credit.asset {
		return d, fault.Invalid.New("all four accounts hold %s, but an exchange requires two different assets", d.credit.asset)
	}
	if d.given, err = parseFor(d.debit, "amount", s.Amount); err != nil {
		return d, err
	}
	return d, d.convert(s.RateNumerator, s.RateDenominator)
}

// convert sets d.received to d.given times the rate, rounded down to a minor unit. The rate is between
// whole units of the assets.
func (d *deal) convert(numerator, denominator uint64) error {
	scale := d.credit.bookAsset.scale
	product := d.given.Big()
	product.Mul(product, new(big.Int).SetUint64(numerator))
	product.Mul(product, minorUnitsPerUnit(scale))
	divisor := new(big.Int).SetUint64(denominator)
	divisor.Mul(divisor, minorUnitsPerUnit(d.debit.bookAsset.scale))

	quotient, remainder := new(big.Int).QuoRem(product, divisor, new(big.Int))
	switch {
	case quotient.Sign() == 0:
		return fault.Invalid.New("the amount is too small to exchange: %s %s at the rate %d/%d is less than the smallest unit of %s",
			d.given.Format(d.debit.bookAsset.scale), d.debit.asset, numerator, denominator, d.credit.asset)
	case quotient.Cmp(money.Max.Big()) > 0:
		return fault.Invalid.New("the amount is too large to exchange: %s %s at the rate %d/%d exceeds the maximum of %s %s", d.given.Format(d.debit.bookAsset.scale),
			d.debit.asset, numerator, denominator, money.Max.Format(scale), d.credit.asset)
	}
	d.received, d.remainder = money.FromBig(quotient), new(big.Rat).SetFrac(remainder, divisor)
	return nil
}

// minorUnitsPerUnit returns 10^scale, the number of minor units in a whole unit.
func minorUnitsPerUnit(scale uint8) *big.Int {
	return new(big.Int).Exp(big.NewInt(10), new(big.Int).SetUint64(uint64(scale)), nil)
}

// settle checks the limits of all four accounts, and writes both journal entries.
func (o *operation) settle(d *deal) error {
	if err := canPay(exchanged, d.debit, d.given); err != nil {
		return err
	}
	if err := canPay(exchanged, d.brokerDebit, d.received); err != nil {
		return err
	}
	if err := o.canReceive(d.brokerCredit, d.given); err != nil {
		return err
	}
	if err := o.canReceive(d.credit, d.received); err != nil {
		return err
	}
	if err := o.addEntry(exchanged, d.debit, d.brokerCredit, d.given); err != nil {
		return err
	}
	return o.addEntry(exchanged, d.brokerDebit, d.credit, d.received)
}
