package replace

import (
	"context"
	"errors"
	"regexp"

	"github.com/partstore/partstore/internal/terminal"
)

// confirm returns nil if the operator agrees to the plan that was just printed.
func (c *Command) confirm(ctx context.Context) error {
	if c.Yes {
		return nil
	}
	if c.Terminal == nil {
		return errors.New("this needs a confirmation; check the plan, and repeat the command with --yes")
	}
	if !terminal.Confirm(ctx, c.Terminal, c.Out, "Continue?") {
		return errors.New("the plan was not confirmed")
	}
	return nil
}

var joinLine = regexp.MustCompile(`(\S+)\s+--token[ =]\s*(\S+)$`)

func (c *Command) askForToken(ctx context.Context) error {
	c.say(`The node needs a join token. Run "partctl node invite" on another node.`)
	match := joinLine.FindStringSubmatch(terminal.Ask(ctx, c.Terminal, c.Out, "Paste the join command that it prints:"))
	if match == nil {
		return errors.New(`expected "partd join ADDRESS --token TOKEN"; nothing was changed`)
	}
	c.Address, c.Token = match[1], match[2]
	return nil
}
