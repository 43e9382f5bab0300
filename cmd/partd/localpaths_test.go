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
	skip := []string{"server DIR"} // MinIO's command line has its own message for a URL
	for _, s := range settings {   // a node that exists must start with any value
		skip = append(skip, "--"+flagName(s.key), "--"+flagName(s.alias))
	}
	for _, args := range [][]string{{"server", "nas:/x"}, {"repair", "--data-dir", "nas:/x"}, {"recover", "--data-dir", "s3://x"}} {
		if said := say(args); !strings.Contains(said, "looks like a host or a URL") {
			t.Errorf("%q: %s", args, said)
		}
	}
	if checked := testcli.PathsAreLocal(t, newRoot(stdio{}, nil), say, skip...); checked < 5 {
		t.Errorf("only %d paths were found", checked)
	}
}
