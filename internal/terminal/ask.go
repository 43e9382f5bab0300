package terminal

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
)

// Ask prints a question, and returns the next line of in without surrounding space. It returns "" if ctx ends first.
func Ask(ctx context.Context, in io.Reader, out io.Writer, question string) string {
	fmt.Fprint(NewWriter(out), question+" ")
	answer := make(chan string, 1)
	go func() { // Ctrl-C only cancels the context
		line, _ := bufio.NewReader(in).ReadString('\n')
		answer <- strings.TrimSpace(line)
	}()
	select {
	case line := <-answer:
		return line
	case <-ctx.Done():
		return ""
	}
}

// Confirm asks a question, and reports whether the answer is yes.
func Confirm(ctx context.Context, in io.Reader, out io.Writer, question string) bool {
	answer := strings.ToLower(Ask(ctx, in, out, question+" [y/N]"))
	return answer == "y" || answer == "yes"
}
