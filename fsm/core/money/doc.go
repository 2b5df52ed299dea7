// Package money represents the amounts in accounts, prices and limits. An [Amount] is a whole number of
// an asset's smallest unit, never a float. The asset's scale, its number of decimal places, is only needed
// to parse and format an amount. Addition and subtraction report an overflow, and [Signed] adds a sign.
package money
