package main

import (
	"strings"
	"syscall"
	"testing"
)

type fullDrive struct{}

func (fullDrive) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

func TestOutputThatCannotBeWrittenIsAnError(t *testing.T) {
	for _, form := range []string{formTable, formJSON} {
		var said strings.Builder
		status := run(t.Context(), []string{"version", "-o", form}, fullDrive{}, &said, func(string) string { return "" })
		if status != 1 || !strings.Contains(said.String(), syscall.ENOSPC.Error()) {
			t.Errorf("%s: exit status %d, %q", form, status, said.String())
		}
	}
}
