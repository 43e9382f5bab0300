package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/textfile"
)

// stdinPath is the file name that means standard input.
const stdinPath = "-"

// readBytes returns the contents of a file, or of standard input for "-".
func readBytes(cmd *cobra.Command, path string, limit int) ([]byte, error) {
	type result struct {
		data []byte
		err  error
	}
	if path == stdinPath && interactive(cmd) {
		fmt.Fprintln(cmd.ErrOrStderr(), "Reading from the terminal. Type or paste the input, then press Enter and Ctrl-D.")
	}
	read := make(chan result, 1)
	go func() { // a terminal or pipe may block, and Ctrl-C only cancels the context
		data, err := readAtMost(cmd.InOrStdin(), path, limit+1)
		read <- result{data, err}
	}()
	var r result
	select {
	case r = <-read:
	case <-cmd.Context().Done():
		return nil, cmd.Context().Err()
	}
	if len(r.data) > limit {
		return nil, fmt.Errorf("%s: the input is larger than %s", inputName(path), size(int64(limit)))
	}
	return r.data, r.err
}

// readInput returns the text of a file, or of standard input for "-". The limit is in bytes.
// White space is kept, so that line numbers stay correct.
func readInput(cmd *cobra.Command, path string, limit int) (string, error) {
	data, err := readBytes(cmd, path, limit)
	if err != nil {
		return "", err
	}
	text, err := textfile.Decode(data)
	switch {
	case err != nil:
	case strings.ContainsRune(text, 0):
		err = errors.New("the input contains NUL bytes; save it as UTF-8")
	case strings.TrimSpace(text) == "":
		err = errors.New("the input is empty")
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", inputName(path), err)
	}
	return text, nil
}

func readAtMost(stdin io.Reader, path string, n int) ([]byte, error) {
	if path == stdinPath {
		return io.ReadAll(io.LimitReader(stdin, int64(n)))
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, int64(n)))
}

// inputName names the source of readInput in a message.
func inputName(path string) string {
	if path == stdinPath {
		return "standard input"
	}
	return path
}
