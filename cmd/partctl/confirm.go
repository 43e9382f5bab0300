package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
)

var errDeclined = errors.New("nothing was done")

// interactive reports whether somebody at a terminal can answer a question.
func interactive(cmd *cobra.Command) bool {
	in, ok := cmd.InOrStdin().(*os.File)
	return ok && terminal.IsTerminal(in)
}

// confirm asks a question, and returns errDeclined unless the answer is yes.
func (e *env) confirm(cmd *cobra.Command, question string) error {
	fmt.Fprintf(e.err, "%s [y/N] ", question)
	answer := make(chan string, 1)
	go func() { // Ctrl-C only cancels the context
		line, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case a := <-answer:
		if a == "y" || a == "yes" {
			return nil
		}
	case <-cmd.Context().Done():
	}
	return errDeclined
}
