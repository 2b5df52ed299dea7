// Package project has the verbs of acquired project.
//
// # Files
//
//   - Projects: project.go, field.go, level.go, archive.go, remove.go.
//   - Members and their permissions: member*.go, actions.go.
//   - Funding and spending limits: payer*.go, cap.go, first_allocation.go.
//   - Certificates and credentials: certificate.go, credentials.go.
//   - Import and export: import.go, export.go.
package project
