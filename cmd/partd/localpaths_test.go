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
		run(t.Context(), args, stdio{out: &said, err: &said}, nil)
		return said.String()
	}
	skip := []string{"server DIR"} // it becomes a setting, and those are checked with their files and variables
	for _, s := range settings {
		skip = append(skip, "--"+flagName(s.key), "--"+flagName(s.alias))
	}
	if checked := testcli.PathsAreLocal(t, newRoot(stdio{}, nil), say, skip...); checked < 5 {
		t.Errorf("only %d paths were found", checked)
	}
}
