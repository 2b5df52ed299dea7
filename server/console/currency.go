package console

import (
	"errors"
	"strings"

	"acquired/client"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// This file has the inputs with which a form chooses a currency (an asset), or creates one on purpose.

// newCurrencyDecimals can never change for a currency.
const newCurrencyDecimals = 2

var newCurrencyInput = input{
	as: "new-asset", label: "Create this currency", optional: true, kind: checkboxKind,
	help: "Only for a currency that the centre does not use yet. It gets two decimals, and cannot be removed.",
}

// checkboxKind shows an input without a field as a checkbox.
var checkboxKind = &kind{adjust: func(_ *visit, _ values, c *control) error {
	c.Type = "checkbox"
	return nil
}}

// currencyKind is the code of a currency. Codes have no lower-case letters.
var currencyKind = &kind{read: func(_ *visit, _ values, typed string) (string, error) { return strings.ToUpper(typed), nil }}

// suggestAssets returns the currencies of the accounts that the user can read. The API cannot list all currencies.
func suggestAssets(v *visit) (assets []string, _ error) {
	totals, _ := v.ledger.RollUp(v.Context(), &pb.RollUpRequest{Under: "/account"}) // an error only drops the suggestions
	for _, total := range totals.GetAssets() {
		assets = append(assets, total.Asset)
	}
	return assets, nil
}

// A chosenCurrency is what a form's inputs "asset" and newCurrencyInput say.
type chosenCurrency struct {
	code      string
	mayCreate bool
}

func chosenCurrencyOf(vs values) chosenCurrency {
	return chosenCurrency{code: vs["asset"], mayCreate: vs[newCurrencyInput.name()] != ""}
}

// isMissing reports whether the currency must be created. It refuses a missing one that the user has not asked for.
func (c chosenCurrency) isMissing(v *visit) (bool, error) {
	_, err := v.ledger.Asset(v.Context(), &pb.AssetRequest{Code: c.code})
	switch {
	case err == nil:
		return false, nil
	case !errors.Is(err, fault.NotFound):
		return false, aboutInput(err, "asset")
	case c.mayCreate:
		return true, nil
	}
	hint := `tick "` + newCurrencyInput.label + `" if it is new`
	if assets, _ := suggestAssets(v); len(assets) > 0 {
		hint = "existing accounts use " + strings.Join(assets, ", ") + "; " + hint
	}
	return false, fault.NotFound.New("the currency %s does not exist: %s", fault.Quote(c.code), hint).With("field", "asset")
}

func (c chosenCurrency) createIn(v *visit, tx *client.Transaction) {
	_, _ = tx.Ledger.CreateAsset(v.Context(), &pb.CreateAssetRequest{Code: c.code, Scale: newCurrencyDecimals}) // Commit returns its error
}
