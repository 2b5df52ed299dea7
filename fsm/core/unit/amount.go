package unit

import (
	"cmp"
	"math/big"
	"strings"

	"acquired/proto/fault"
)

// This file formats and parses amounts of money and prices. An asset is a currency, such as EUR or SU (service
// units). The API represents an amount as a plain decimal string.

// priceDecimals is how many decimals a price can have.
const priceDecimals = 12

// Amount writes an amount of the API: "250,000 SU", "1,200.50 EUR". The asset may be empty.
func Amount(amount, asset string) string {
	if whole, fraction, _ := strings.Cut(amount, "."); strings.Trim(fraction, "0") == "" {
		amount = whole
	}
	if amount == "unlimited" {
		return amount
	}
	return withUnit(group(amount), asset)
}

// SplitAmount reads an amount whose asset is not known yet. It returns the number for the API, and
// the asset if the text names one.
func SplitAmount(text string) (amount, asset string, err error) {
	if strings.EqualFold(strings.TrimSpace(text), "unlimited") {
		return "unlimited", "", nil
	}
	amount, asset, ok := splitNumber(text)
	if !ok || strings.Contains(asset, " ") {
		return "", "", fault.Invalid.New("%s is not an amount such as 250,000 or 12.50", fault.Quote(text))
	}
	return amount, asset, nil
}

// ParseAmount reads an amount in an asset, which the text need not name.
func ParseAmount(text, asset string) (string, error) {
	amount, typed, err := SplitAmount(text)
	if err != nil {
		return "", err
	}
	if typed != "" && !strings.EqualFold(typed, asset) {
		return "", fault.Invalid.New("%s is not an amount such as %s", fault.Quote(text), withUnit("250,000", asset))
	}
	return amount, nil
}

// Price writes the price of one unit of a metric: "0.02 EUR per GiB".
func Price(amount, asset, per string) string {
	return Amount(amount, asset) + " per " + cmp.Or(per, "unit")
}

// ParsePrice reads the price of one unit of a metric. The text may leave out the asset and the unit.
// If the unit is or begins with a size, as "GiB-month" does, the text may have another size.
func ParsePrice(text, asset, per string) (string, error) {
	amountText, typed, hasUnit := strings.Cut(text, " per ")
	if !hasUnit {
		amountText, typed, hasUnit = strings.Cut(text, "/")
	}
	amount, err := ParseAmount(amountText, asset)
	if err != nil || amount == "unlimited" {
		return "", fault.Invalid.New("%s is not a price such as %s", fault.Quote(text), Price("0.02", asset, per))
	}
	typed, per = strings.TrimSpace(typed), strings.TrimSpace(cmp.Or(per, "unit"))
	if !hasUnit || typed == per || sameName(typed, per) {
		return amount, nil
	}
	perRank, perRest, isSize := cutSize(per)
	typedRank, typedRest, typedIsSize := cutSize(typed)
	if !isSize || !typedIsSize || !strings.EqualFold(perRest, typedRest) {
		return "", fault.Invalid.New("%s has the wrong unit: the price is per %s", fault.Quote(text), per)
	}
	// Convert to the metric's size. For example, 1,024 per TiB is 1 per GiB.
	price, _ := new(big.Rat).SetString(amount)
	price.Mul(price, sizeRatio(perRank, typedRank))
	if decimals, exact := price.FloatPrec(); !exact || decimals > priceDecimals {
		return "", fault.Invalid.New("%s has more than %d decimals as a price per %s: give the price per %s", fault.Quote(text), priceDecimals, per, per)
	}
	return trimZeros(price.FloatString(priceDecimals)), nil
}

// cutSize splits a unit such as "GiB-month" into the rank of its size (0 for B, 1 for KiB, and so on) and the rest.
func cutSize(name string) (rank int, rest string, isSize bool) {
	size, rest, _ := strings.Cut(strings.Replace(name, " ", "-", 1), "-")
	rank, isSize = sizeRank(size)
	return rank, rest, isSize
}
