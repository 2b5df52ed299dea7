// Package audit keeps one log for all domains: who did what or was refused, on whose behalf,
// and how it ended. When a command ends, the machine writes a line from what the command said
// about itself (command.Note), and from the records that it changed (package facts).
//
// # Files
//
//   - Writing lines (start here): audit.go, credential.go, refusal.go
//   - Old and new values of changed records: change.go, compare.go, facts.go
//   - Erasing people while the hash chain stays verifiable: salted.go, words.go, erasure*.go,
//     personal*.go
//   - Exports: export.go, rechain.go
//   - Restores: restore.go
package audit
