package main

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
)

var errDeclined = errors.New("nothing was done")

// Help of the --yes flag, for the commands that call askFirst and for those that call approved.
const (
	yesSkipsQuestion = "do not ask for confirmation on a terminal"
	yesApproves      = "proceed without asking; required in scripts"
)

// attended reports whether a person runs the command and reads its output. A script that was
// started from a terminal inherits its standard input, so redirected or JSON output also means no.
// So does running in the background, as under timeout(1), where reading an answer would stop the process.
func (e *env) attended() bool {
	in, ok := e.in.(*os.File)
	return ok && e.output != formJSON && isTerminal(in) && isTerminal(e.raw) && isTerminal(e.err) && !terminal.InBackground(in)
}

// asksOrPreviews ends the help of a command that calls approved.
const asksOrPreviews = `

On a terminal, the command asks before it acts. Elsewhere, it only shows what it
would do unless you add --yes.`

// willAsk reports whether askFirst and approved would ask, so that only then the question is prepared.
func (e *env) willAsk(yes bool) bool { return !yes && e.attended() }

// askFirst is for a destructive command that scripts run without --yes. On a terminal, unless yes
// is set, it prints what the command will do, and returns errDeclined unless the person agrees.
func (e *env) askFirst(ctx context.Context, yes bool, will string) error {
	_, err := e.approved(ctx, yes, will)
	return err
}

// approved is askFirst for a command that scripts must run with --yes. If it returns false
// without an error, there was nobody to ask, and the command only shows what it would do.
func (e *env) approved(ctx context.Context, yes bool, will string) (bool, error) {
	if !e.willAsk(yes) {
		return yes, nil
	}
	err := e.ask(ctx, e.in, will+"\nContinue?")
	return err == nil, err
}

// interactive reports whether standard input is a terminal. That is not enough to ask a question; use willAsk.
func interactive(cmd *cobra.Command) bool { return isTerminal(cmd.InOrStdin()) }

func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && terminal.IsTerminal(f)
}

// confirm asks a question, and returns errDeclined unless the answer is yes. Call it only if willAsk is true.
func (e *env) confirm(cmd *cobra.Command, question string) error {
	return e.ask(cmd.Context(), cmd.InOrStdin(), question)
}

func (e *env) ask(ctx context.Context, in io.Reader, question string) error {
	if !terminal.Confirm(ctx, in, e.err, question) {
		return errDeclined
	}
	return nil
}
