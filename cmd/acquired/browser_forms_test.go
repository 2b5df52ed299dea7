package main

import "testing"

// TestBrowserRowsOfForms: in a real browser, a refused form or filter comes back with its values and its error.
func TestBrowserRowsOfForms(t *testing.T) {
	t.Parallel()
	browse(t, "forms.js", *screens)
}

// TestBrowserRowsOfAnswers: in a real browser, pages say what an action has done, and refusals say what to do next.
func TestBrowserRowsOfAnswers(t *testing.T) {
	t.Parallel()
	onBothScreens(t, func(t *testing.T, screen string) { browse(t, "answers.js", *screens, screen) })
}
