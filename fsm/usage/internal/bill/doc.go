// Package bill stores counted usage, and settles the bills for it.
package bill
