package argtype

import (
	"regexp"
	"sync"
)

// LazyRegexp compiles the pattern of an input on its first use, instead of whenever the program starts. Use
// it for package variables: a counted repetition such as {1,64} is slow to compile. The returned function
// panics like regexp.MustCompile.
func LazyRegexp(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}
