// Package lists has the test that walks every paged call of the API in Go, over REST and in Python.
//
// A new call with a cursor needs a request in testdata/fill.py, with data for at least two pages.
package lists
