package testcli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/partstore/partstore/internal/cliflag"
)

// FlagsExplainBadValues checks that no flag of a number, a duration or a boolean answers in the words of a Go parser. say runs a
// command line, and returns its output.
func FlagsExplainBadValues(t *testing.T, cmd *cobra.Command, say func(args []string) string) {
	t.Helper()
	cmd.InitDefaultHelpFlag()
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if kind := f.Value.Type(); cmd.DisableFlagParsing || kind == "func" || strings.HasPrefix(kind, "string") {
			return
		}
		for _, text := range []string{"many", strings.Repeat("9", 400) + "x", "9e999"} {
			args := append(strings.Fields(cmd.CommandPath())[1:], "--"+f.Name+"="+text)
			if said := say(args); !strings.Contains(said, "--"+f.Name) || strings.Contains(said, "strconv") || strings.Contains(said, "time:") {
				t.Errorf("%.80q: %.300s", args, said)
			}
		}
	})
	for _, sub := range cmd.Commands() {
		FlagsExplainBadValues(t, sub, say)
	}
}

// OtherProgramsKnow checks that another program points to root for each of its commands.
func OtherProgramsKnow(t *testing.T, root *cobra.Command) {
	t.Helper()
	for _, cmd := range root.Commands() {
		if !cmd.Hidden && cmd.Name() != "version" && cliflag.OtherProgram(&cobra.Command{Use: "other"}, cmd.Name()) == "" {
			t.Errorf("package cliflag does not list %q", cmd.CommandPath())
		}
	}
}
