package main

import (
	"errors"
	"fmt"
	"io"
	"os/exec"

	"github.com/creack/pty"
	"github.com/rogpeppe/go-internal/testscript"
)

// typed is "typed ANSWER COMMAND...". It runs the command with a terminal as its standard input and standard error, and
// types the answer. What the terminal showed becomes stderr. With "!", the command must be refused.
//
// Use it instead of testscript's ttyout, which closes the terminal before it has read all output.
func typed(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) < 2 {
		ts.Fatalf("usage: typed answer command [args...]")
	}
	user, terminal, err := pty.Open()
	ts.Check(err)
	defer user.Close()
	const endOfInput = "\x04" // so that a second prompt fails instead of waiting
	_, err = fmt.Fprint(user, args[0]+"\n"+endOfInput)
	ts.Check(err)
	shown := make(chan []byte, 1)
	go func() {
		output, _ := io.ReadAll(user) // a closed terminal ends with an error instead of EOF
		shown <- output
	}()

	redirect := []string{"-c", `exec "$@" <"$0" 2>"$0"`, terminal.Name()}
	runErr := ts.Exec("sh", append(redirect, args[1:]...)...)
	ts.Check(terminal.Close())
	stdout := ts.ReadFile("stdout")
	fmt.Fprint(ts.Stdout(), stdout)
	fmt.Fprintf(ts.Stderr(), "%s", <-shown)

	if !neg {
		ts.Check(runErr)
		return
	}
	var exit *exec.ExitError
	if !errors.As(runErr, &exit) || exit.ExitCode() != 1 {
		ts.Fatalf("got %v, want exit status 1", runErr)
	}
}
