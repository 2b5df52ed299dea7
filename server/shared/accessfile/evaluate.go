package accessfile

import (
	"slices"
	"strings"

	"acquired/fsm/core/path"
	"acquired/proto/fault"
)

// Oracle answers the queries for Evaluate, from a cluster or from a state machine with a loaded file. It must
// query as a principal who can see everything, and its answers must not change during the evaluation.
type Oracle struct {
	// Principals returns the principals at and below a path, in order. "" selects all of them.
	Principals func(under string) ([]string, error)
	// Paths returns the nodes at and below a path, in order, or none if the path does not exist.
	Paths func(under string) ([]string, error)
	// Check returns a bit mask for each path, in which bit i is set if the principal may do operation i. The
	// number of paths times the number of operations is at most MaxChecks.
	Check func(principal string, operations []string, paths []string) ([]uint32, error)
}

// MaxChecks limits the pairs of path and operation in one call of Oracle.Check.
const MaxChecks = 10_000

// MaxCounterexamples limits the counterexamples in a Result.
const MaxCounterexamples = 10

// Result says whether an assertion holds.
type Result struct {
	Assertion Assertion
	Passed    bool
	// Err is set if the assertion cannot be evaluated: a fault.NotFound for a name or path that does not
	// exist, or a fault.Invalid for an ambiguous name.
	Err error
	// Counterexamples has the first violations, and Count is their total number.
	Counterexamples []Counterexample
	Count           int
}

// Counterexample is the result of a permission check that violates an assertion.
type Counterexample struct {
	// Principal is empty if "somebody" was asserted, but nobody is allowed.
	Principal string
	Operation string
	Path      string
	Allowed   bool
}

// String returns the counterexample as a sentence.
func (c Counterexample) String() string {
	who, verb := c.Principal, " may not "
	if c.Allowed {
		verb = " may "
	}
	if who == "" {
		who, verb = "nobody", " may "
	}
	return who + verb + c.Operation + " " + c.Path
}

// Evaluate checks the assertions in order. An assertion fails if it names something that does not exist. The
// returned error is only for failures of the oracle.
func Evaluate(assertions []Assertion, o Oracle) ([]Result, error) {
	e := evaluator{oracle: o, paths: map[path.Path][]string{}}
	var err error
	if e.principals, err = o.Principals(""); err != nil {
		return nil, err
	}
	e.known = make(map[string]bool, len(e.principals))
	for _, p := range e.principals {
		e.known[p] = true
	}
	results := make([]Result, len(assertions))
	for i := range assertions {
		if results[i], err = e.evaluate(&assertions[i]); err != nil {
			return nil, err
		}
	}
	return results, nil
}

type evaluator struct {
	oracle Oracle
	// principals lists all principals, in order.
	principals []string
	known      map[string]bool
	// paths caches the results of Oracle.Paths, because assertions often repeat a path.
	paths map[path.Path][]string
}

func (e *evaluator) evaluate(a *Assertion) (Result, error) {
	res := Result{Assertion: *a}
	t := tally{assertion: a, res: &res}
	for _, o := range a.operations {
		t.operations = append(t.operations, o.String())
	}
	if err := e.findTargets(&t); err != nil || res.Err != nil {
		return res, err
	}
	if err := e.findSubjects(&t); err != nil || res.Err != nil {
		return res, err
	}
	if a.who == somebody {
		t.allowed = make([]uint32, len(t.targets))
	}
	for _, subject := range t.subjects {
		if err := t.checkPrincipal(e.oracle, subject); err != nil {
			return res, err
		}
	}
	t.finish()
	res.Passed = res.Count == 0
	return res, nil
}

// findTargets sets the paths that the assertion covers.
func (e *evaluator) findTargets(t *tally) error {
	target := t.assertion.target
	t.targets = []string{string(target)}
	if !t.assertion.below && target == path.Root {
		return nil
	}
	all, err := e.listPaths(t, target)
	if t.assertion.below {
		t.targets = all
	}
	return err
}

// listPaths returns the nodes at and below a path. If there are none, it sets the result's Err.
func (e *evaluator) listPaths(t *tally, under path.Path) ([]string, error) {
	all, ok := e.paths[under]
	if !ok {
		var err error
		if all, err = e.oracle.Paths(string(under)); err != nil {
			return nil, err
		}
		e.paths[under] = all
	}
	if len(all) == 0 {
		t.res.Err = fault.NotFound.New("nothing at %s", under).With("path", string(under))
	}
	return all, nil
}

// findSubjects sets the principals to check.
func (e *evaluator) findSubjects(t *tally) error {
	a := t.assertion
	t.subjects = e.principals
	switch {
	case a.who == byName, a.who == only:
		e.resolveNames(t)
		return nil
	case a.scope.IsZero():
		return nil
	}
	if _, err := e.listPaths(t, a.scope); err != nil {
		return err
	}
	t.subjects = nil
	for _, p := range e.principals {
		// "under" selects the principals in the scope, and "outside" selects all others.
		if a.scope.Covers(path.Path(p)) != a.outside {
			t.subjects = append(t.subjects, p)
		}
	}
	return nil
}

// resolveNames resolves the principals that the assertion names.
func (e *evaluator) resolveNames(t *tally) {
	t.chosen = make(map[string]bool)
	for _, name := range t.assertion.names {
		p, err := e.resolve(name)
		if err != nil {
			t.res.Err = err
			return
		}
		t.chosen[p] = true
		if t.assertion.who == byName {
			t.subjects = []string{p}
		}
	}
}

// resolve returns the principal with the given path or last segment.
func (e *evaluator) resolve(name string) (string, error) {
	if strings.HasPrefix(name, "/") {
		if !e.known[name] {
			return "", fault.NotFound.New("principal %s not found", name).With("path", name)
		}
		return name, nil
	}
	var found []string
	for _, p := range e.principals {
		if path.Path(p).Base() == name {
			found = append(found, p)
		}
	}
	switch len(found) {
	case 0:
		return "", fault.NotFound.New("no principal is named %s", name)
	case 1:
		return found[0], nil
	}
	return "", fault.Invalid.New("%d principals are named %s, such as %s and %s: use the full path", len(found), name, found[0], found[1])
}

// tally collects the counterexamples to one assertion.
type tally struct {
	assertion  *Assertion
	res        *Result
	operations []string
	targets    []string
	subjects   []string
	// chosen has the named principals. With "only", they alone must be allowed.
	chosen map[string]bool
	// allowed is for "somebody". It has each target's mask of the operations that anyone may do.
	allowed []uint32
}

// checkPrincipal checks one principal against all targets.
func (t *tally) checkPrincipal(o Oracle, principal string) error {
	first := 0
	for part := range slices.Chunk(t.targets, MaxChecks/len(t.operations)) {
		masks, err := o.Check(principal, t.operations, part)
		if err != nil {
			return err
		}
		if len(masks) != len(part) {
			return fault.Internal.New("the cluster returned %d results for %d paths", len(masks), len(part))
		}
		for i, mask := range masks {
			t.count(principal, first+i, mask)
		}
		first += len(part)
	}
	return nil
}

// count records one principal's permissions on one target. Bit i of mask is set if operation i is allowed.
func (t *tally) count(principal string, target int, mask uint32) {
	if t.assertion.who == somebody {
		t.allowed[target] |= mask
		return
	}
	want := t.shouldAllow(principal)
	for i, o := range t.operations {
		if allowed := mask&(1<<i) != 0; allowed != want {
			t.addCounterexample(Counterexample{Principal: principal, Operation: o, Path: t.targets[target], Allowed: allowed})
		}
	}
}

// shouldAllow reports whether the assertion expects the principal to be allowed.
func (t *tally) shouldAllow(principal string) bool {
	switch t.assertion.who {
	case nobody:
		return false
	case only:
		return t.chosen[principal]
	}
	return !t.assertion.not
}

// finish adds the counterexamples to "somebody": the operations that nobody may do.
func (t *tally) finish() {
	for target, mask := range t.allowed {
		for i, o := range t.operations {
			if mask&(1<<i) == 0 {
				t.addCounterexample(Counterexample{Operation: o, Path: t.targets[target]})
			}
		}
	}
}

func (t *tally) addCounterexample(c Counterexample) {
	t.res.Count++
	if len(t.res.Counterexamples) < MaxCounterexamples {
		t.res.Counterexamples = append(t.res.Counterexamples, c)
	}
}
