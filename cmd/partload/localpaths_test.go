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
	for _, workload := range []string{"https://ann:secret@example.test/mix.yaml", "logs:2,host:mix.yaml:3"} {
		if said := say([]string{"--workload", workload}); !strings.Contains(said, "host or a URL") || strings.Contains(said, "secret") {
			t.Errorf("--workload %s: %s", workload, said)
		}
	}
}

func TestWrongWordsAreExplained(t *testing.T) {
	say := func(args []string) string {
		var said strings.Builder
		run(t.Context(), args, &said, &said, func(string) string { return "" })
		return said.String()
	}
	testcli.FlagsExplainBadValues(t, newRoot(env{}), say)
	testcli.OtherProgramsKnow(t, newRoot(env{}))
	for line, says := range map[string]string{"--dialect s3": "unknown flag: --dialect", "status --help": `run "partctl status"`} {
		if said := say(strings.Fields(line)); !strings.Contains(said, says) {
			t.Errorf("%s: want %q in: %s", line, says, said)
		}
	}
}
