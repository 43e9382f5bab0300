package main

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testcli"
)

func TestEveryLocalPathRefusesAURL(t *testing.T) {
	t.Chdir(t.TempDir())
	say := func(args []string) string {
		var said strings.Builder
		run(t.Context(), args, &said, &said, func(string) string { return "" })
		return said.String()
	}

	if checked := testcli.PathsAreLocal(t, newRoot(env{}), say); checked < 8 {
		t.Errorf("only %d paths were found", checked)
	}
}
