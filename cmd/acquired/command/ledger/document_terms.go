package ledger

import (
	"fmt"
	"slices"
	"strings"

	"acquired/client"
	"acquired/cmd/acquired/cli"
)

// documentTerms maps the keys of a document's terms to their values. A value is a string, or a []string for the
// keys in repeatedTerms.
type documentTerms map[string]any

// repeatedTerms are the keys that can occur more than once.
var repeatedTerms = []string{"line", "from", "paid", "entry"}

func termsOf(fields []client.DocumentField) documentTerms {
	terms := make(documentTerms)
	for _, f := range fields {
		if !slices.Contains(repeatedTerms, f.Key) {
			terms[f.Key] = f.Value
			continue
		}
		values, _ := terms[f.Key].([]string)
		terms[f.Key] = append(values, f.Value)
	}
	return terms
}

// Value returns the value of a single-valued key, or "".
func (t documentTerms) Value(key string) string {
	value, _ := t[key].(string)
	return value
}

// summary describes a document in one line: its amount, its parties, and how much of it remains.
func (d *Document) summary() string {
	term := d.Terms.Value
	switch d.Type {
	case "cheque":
		return fmt.Sprintf("%s %s for %s until %s, %s cashed",
			term("ceiling"), term("asset"), term("recipient"), WholeSeconds(term("expires")), d.Cashed)
	case "invoice":
		return d.invoiceSummary()
	case "receipt":
		if payers, ok := d.Terms["from"].([]string); ok {
			return fmt.Sprintf("%s %s from %s", term("captured"), term("asset"), cli.Count(len(payers), "account"))
		}
		return fmt.Sprintf("%s %s of hold %s to %s, %s remaining",
			term("captured"), term("asset"), term("hold"), term("credit"), term("remaining"))
	case "refund":
		return fmt.Sprintf("%s %s of %s to %s", term("amount"), term("asset"), term("of"), term("credit"))
	case "exchange":
		return fmt.Sprintf("%s %s for %s %s at %s, remainder %s",
			term("given"), term("given_asset"), term("got"), term("got_asset"), term("rate"), term("remainder"))
	}
	return "-"
}

// invoiceSummary is summary for an invoice, whose payer and due date are optional.
func (d *Document) invoiceSummary() string {
	text := d.Terms.Value("total") + " " + d.Terms.Value("asset")
	if payer := d.Terms.Value("payer"); payer != "" {
		text += " from " + payer
	}
	if due := d.Terms.Value("due"); due != "" {
		text += ", due " + WholeSeconds(due)
	}
	if strings.Trim(d.Overpaid, "0.") != "" {
		return text + ", " + d.Overpaid + " overpaid"
	}
	return text + ", " + d.Open + " open"
}

// WholeSeconds removes the fraction of a second from a UTC time in RFC 3339.
func WholeSeconds(instant string) string {
	whole, _, hasFraction := strings.Cut(instant, ".")
	if !hasFraction {
		return instant
	}
	return whole + "Z"
}
