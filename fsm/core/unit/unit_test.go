package unit_test

import (
	"math/big"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"acquired/fsm/core/unit"
	"acquired/server/shared/textfile"
)

var (
	units = rapid.OneOf(
		rapid.SampledFrom([]string{"", "bytes", "B", "KiB", "MiB", "GB", "t", "EiB", "cores", "s"}),
		rapid.StringMatching(`[A-Za-z]([A-Za-z0-9 /-]{0,8}[A-Za-z0-9])?`))
	// quantities are mostly round in some multiple, as quotas are.
	quantities = rapid.Custom(func(t *rapid.T) uint64 {
		return rapid.Uint64().Draw(t, "n") << rapid.IntRange(0, 62).Draw(t, "shift")
	})
	amounts = rapid.StringMatching(`-?(0|[1-9][0-9]{0,30})(\.[0-9]{1,12})?`)
	assets  = rapid.StringMatching(`([A-Z][A-Z0-9_]{0,11})?`)
)

func TestWhatIsPrintedIsAccepted(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		for range 40 {
			u, n := unit.Unit(units.Draw(t, "unit")), quantities.Draw(t, "quantity")
			if err := u.Check(); err != nil {
				t.Fatal(err)
			}
			if got, err := u.Parse(u.Format(n)); err != nil || got != n {
				t.Fatalf("%d %s is written %q, and read as %d, %v", n, u, u.Format(n), got, err)
			}
			if got, err := u.Parse(u.Round(n)); err != nil || got > n || u.Round(got) != u.Round(n) {
				t.Fatalf("%d %s is rounded to %q, and read as %d, %v", n, u, u.Round(n), got, err)
			}
			if _, err := unit.Bytes.Parse(textfile.FormatSize(n >> 1)); err != nil {
				t.Fatalf("the size of a file: %v", err)
			}

			amount, asset := amounts.Draw(t, "amount"), assets.Draw(t, "asset")
			if got, err := unit.ParseAmount(unit.Amount(amount, asset), asset); err != nil || !equal(got, amount) {
				t.Fatalf("%s is written %q, and read as %s, %v", amount, unit.Amount(amount, asset), got, err)
			}
			price := unit.Price(amount, asset, string(u))
			if got, err := unit.ParsePrice(price, asset, string(u)); err != nil || !equal(got, amount) {
				t.Fatalf("%s is written %q, and read as %s, %v", amount, price, got, err)
			}
		}
	})
}

func equal(a, b string) bool {
	x, okX := new(big.Rat).SetString(a)
	y, okY := new(big.Rat).SetString(b)
	return okX && okY && x.Cmp(y) == 0
}

func TestFormats(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]string{
		{unit.Bytes.Format(21990232555520), "20 TiB"},
		{unit.Bytes.Format(3 << 29), "1.5 GiB"},
		{unit.Bytes.Format(1<<40 + 1<<20), "1,048,577 MiB"},
		{unit.Bytes.Format(0), "0 B"},
		{unit.Bytes.Round(1<<40 + 1<<20), "1 TiB"},
		{unit.Unit("MiB").Format(65536), "64 GiB"},
		{unit.Unit("cores").Round(1024), "1,024 cores"},
		{unit.Bytes.FormatLimit("unlimited"), "unlimited"},
		{unit.Amount("250000.00", "SU"), "250,000 SU"},
		{unit.Amount("-100200.50", "EUR"), "-100,200.50 EUR"},
		{unit.Price("0.02", "EUR", "GiB"), "0.02 EUR per GiB"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}

func TestWhatPeopleType(t *testing.T) {
	t.Parallel()
	quota := func(u unit.Unit) func(string) (string, error) { return u.ParseLimit }
	amount := func(text string) (string, error) { return unit.ParseAmount(text, "SU") }
	price := func(text string) (string, error) { return unit.ParsePrice(text, "EUR", "GiB-month") }
	for _, c := range []struct {
		parse      func(string) (string, error)
		text, want string
	}{
		{quota(unit.Bytes), "2TiB", "2199023255552"},
		{quota(unit.Bytes), " 2 tb ", "2199023255552"},
		{quota(unit.Bytes), "1.1 KiB", "1127"},
		{quota(unit.Bytes), "Unlimited", "unlimited"},
		{quota("MiB"), "2G", "2048"},
		{quota("cores"), "1 core", "1"},
		{quota("MiB"), "100 KiB", "not a whole number of MiB"},
		{quota("cores"), "1.5", "not a whole number of cores"},
		{quota("cores"), "2 GiB", "wrong unit"},
		{quota(""), "2 GiB", "the resource has none"},
		{quota(unit.Bytes), "1,5 TiB", "not a quantity"},
		{quota(unit.Bytes), "-1", "not a quantity"},
		{quota(unit.Bytes), "16 EiB", "too large"},
		{amount, "250\u202f000.00 su", "250000.00"},
		{amount, "0,500", "not an amount"},
		{amount, "1.000,50", "not an amount"},
		{amount, "1234,567", "not an amount"},
		{amount, "5 EUR", "not an amount such as 250,000 SU"},
		{amount, "1e3", "not an amount"},
		{price, "20.48 EUR per TiB-month", "0.02"},
		{price, "0.02/GiB month", "0.02"},
		{price, "1 EUR per TiB-year", "wrong unit"},
		{price, "1 per PiB-month", "more than 12 decimals"},
	} {
		got, err := c.parse(c.text)
		if err == nil && got != c.want || err != nil && !strings.Contains(strings.TrimPrefix(err.Error(), `"`+c.text), " "+c.want) {
			t.Errorf("%q: got %q, %v, want %s", c.text, got, err, c.want)
		}
	}
}
