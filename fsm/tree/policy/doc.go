// Package policy decides whether a principal's roles satisfy the requirements of an operation. It works
// only with role names, and reads no tables and no clock.
//
// A [Policy] is the requirement for one operation on a node, and a [Closure] is the set of roles that a
// principal holds. Both are immutable and interned, so equal values normally share a pointer: most nodes
// have the same few policies, and many principals have the same roles. Whether a closure meets a policy
// therefore never changes, and the result is memoized without any invalidation.
//
// Read policy.go first, then intern.go and memo.go. rights.go has the types in which callers cache a
// node's policies and a principal's closure.
package policy
