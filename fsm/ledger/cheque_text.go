package ledger

import (
	"strconv"

	"acquired/fsm/core/calendar"
)

// chequeTerms builds the text of a cheque, in the format described in document.go.
func (o *operation) chequeTerms(c *cheque, acct *bookAccount, description string) *terms {
	t := o.beginDocument(chequeDocument)
	t.account("account", &acct.account)
	t.line("asset", c.asset)
	t.party("recipient", c.recipient)
	t.line("resource", strconv.QuoteToASCII(c.resource))
	t.line("ceiling", c.ceiling.Format(acct.bookAsset.scale))
	t.line("uses", strconv.FormatUint(uint64(c.uses), 10))
	t.line("expires", calendar.Format(c.expires))
	t.description(description)
	return t
}
