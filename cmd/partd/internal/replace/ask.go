package replace

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// ask returns a line from the terminal, or "" if the operator gives up.
func (c *Command) ask(ctx context.Context, question string) string {
	fmt.Fprint(c.Out, question)
	answer := make(chan string, 1)
	go func() { // Ctrl-C only cancels the context
		lines := bufio.NewScanner(c.Terminal)
		lines.Scan()
		answer <- strings.TrimSpace(lines.Text())
	}()
	select {
	case line := <-answer:
		return line
	case <-ctx.Done():
		return ""
	}
}

// confirm returns nil if the operator agrees to the plan that was just printed.
func (c *Command) confirm(ctx context.Context) error {
	if c.Yes {
		return nil
	}
	if c.Terminal == nil {
		return errors.New("this needs a confirmation; check the plan, and repeat the command with --yes")
	}
	if answer := strings.ToLower(c.ask(ctx, "Continue? [y/N] ")); answer != "y" && answer != "yes" {
		return errors.New("the plan was not confirmed")
	}
	return nil
}

var joinLine = regexp.MustCompile(`(\S+)\s+--token[ =]\s*(\S+)$`)

func (c *Command) askForToken(ctx context.Context) error {
	c.say(`The node needs a join token. Run "partctl node invite" on another node.`)
	match := joinLine.FindStringSubmatch(c.ask(ctx, "Paste the join command that it prints: "))
	if match == nil {
		return errors.New(`expected "partd join ADDRESS --token TOKEN"; nothing was changed`)
	}
	c.Address, c.Token = match[1], match[2]
	return nil
}
