// Package path defines the names of objects. Every named object has a path in one tree, such as
// "/account/nasa/user-1". Only this package defines the syntax of a path: see [Parse]. A path covers
// itself and all its descendants: see [Path.Covers].
package path
