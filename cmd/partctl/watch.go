package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
)

// watched lets a command that only shows something be repeated until it is interrupted.
func (e *env) watched(cmd *cobra.Command) *cobra.Command {
	const flag = "watch"
	interval := cmd.Flags().Duration(flag, 0, "refresh the output at this `interval`, given as --watch=5s")
	cmd.Flags().Lookup(flag).NoOptDefVal = "2s"
	once := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed(flag) {
			return once(cmd, args)
		}
		if *interval <= 0 {
			return fmt.Errorf("%w: invalid --watch=%s; use an interval above 0, such as 5s", errUsage, *interval)
		}
		e.watching = true
		screen := e.screen()
		out := e.out
		var err error
		for range polls(cmd.Context(), *interval) {
			var page bytes.Buffer
			e.out = &page
			err = once(cmd, args)
			e.out = out
			if errors.Is(err, errUsage) || cmd.Context().Err() != nil {
				return err
			}
			if screen != nil {
				io.WriteString(screen, clearScreen)
			}
			if _, gone := out.Write(page.Bytes()); gone != nil {
				return gone // nobody reads it any more
			}
			if err != nil && !errors.Is(err, errDegraded) {
				e.printError(err) // the next look may get through
			}
		}
		return err
	}
	return cmd
}

// clearScreen clears the terminal and moves the cursor to the top.
const clearScreen = "\x1b[H\x1b[2J"

// screen is the terminal that tables are shown on, nil if there is none.
func (e *env) screen() io.Writer {
	info, err := os.Stdout.Stat()
	if e.output == formJSON || err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return nil
	}
	return os.Stdout
}
