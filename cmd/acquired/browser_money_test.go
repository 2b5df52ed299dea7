package main

import "testing"

// TestBrowserRowsOfMoney: in a real browser, the office changes prices, payers, caps and accounts, and makes mistakes.
func TestBrowserRowsOfMoney(t *testing.T) {
	t.Parallel()
	browse(t, "money.js", *screens)
}

// TestBrowserRowsOfUndoing: in a real browser, the office undoes a wrong payer, price, account and resource.
func TestBrowserRowsOfUndoing(t *testing.T) {
	t.Parallel()
	onBothScreens(t, func(t *testing.T, screen string) { browse(t, "undo.js", *screens, screen) })
}
