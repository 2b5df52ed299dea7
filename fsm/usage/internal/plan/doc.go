// Package plan stores the plans of resources: which metrics they count, and at what prices.
//
// A plan is a list of [Versions]. A [Version] never changes once it has started. Each of its metrics
// turns the measures of a record into a quantity, and has a price for each [Tariff].
package plan
