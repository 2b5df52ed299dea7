package main

import (
	"fmt"
	"testing"

	"acquired/jepsen/estate"
)

// TestBrowserRowsOfFilesAndPeople: in a real browser, people undo their mistakes with files, shares and roles, click
// Log in twice, and invite a guest through a real mail server.
func TestBrowserRowsOfFilesAndPeople(t *testing.T) {
	t.Parallel()
	needProgram(t)
	estate.Need(t, "chromium")
	onBothScreens(t, func(t *testing.T, screen string) {
		mail := estate.StartMailpit(t)
		browse(t, "files.js", *screens, screen, "SMTP="+mail.Address(), fmt.Sprintf("MAILPIT=127.0.0.1:%d", mail.Port+1))
	})
}
