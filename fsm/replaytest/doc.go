// Package replaytest replays logs that releases have recorded, and checks that every entry still has
// the same outcome. It has only tests. README.md explains how to add logs.
package replaytest
