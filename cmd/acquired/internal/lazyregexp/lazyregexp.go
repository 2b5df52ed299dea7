// Package lazyregexp compiles a regular expression on its first use, instead of whenever the program
// starts. Use it for package variables: a counted repetition such as {1,64} is slow to compile.
package lazyregexp

import (
	"regexp"
	"sync"
)

// New returns a function that returns the compiled expression, or panics like regexp.MustCompile.
func New(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}
