package server

import "sync"

// ballast counts as memory in use, though nobody touches it. Go collects garbage whenever that
// memory has doubled. A small node has about 10 MB, so it would collect several times a second,
// and each collection delays some calls by milliseconds.
var ballast = sync.OnceValue(func() []byte { return make([]byte, 32<<20) })
