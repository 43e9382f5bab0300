package testcli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestCheckHelpFindsMistakes(t *testing.T) {
	const good = "  prog get 'a b' --count 2 | wc"
	for _, tc := range []struct{ short, example, want string }{
		{"Show a thing", good, ""},
		{"", good, "no summary"},
		{"Show a thing.", good, "period"},
		{"Show a thing", "", "no example"},
		{"Show a thing", "  prog get", "accepts 1 arg"},
		{"Show a thing", "  prog get a --size 2", "unknown flag"},
		{"Show a thing", "  prog get a --count many", "invalid argument"},
		{"Show a thing", good + "\n  prog put a", "unknown command"},
	} {
		err := CheckHelp(func() *cobra.Command {
			root := &cobra.Command{Use: "prog", Short: "Run things", Example: good}
			get := &cobra.Command{Use: "get", Short: tc.short, Example: tc.example, Args: cobra.ExactArgs(1)}
			get.Flags().Int("count", 0, "")
			root.AddCommand(get)
			return root
		})
		if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%q, %q: got %v, want %q", tc.short, tc.example, err, tc.want)
		}
	}
}

func TestCheckPageFindsAndUpdatesAStalePage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(path, []byte("intro\n"+marker+"old\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if CheckPage(path, "new\n", false) == nil {
		t.Error("a stale page was accepted")
	}
	err := CheckPage(path, "new\n", true)
	if page, _ := os.ReadFile(path); err != nil || string(page) != "intro\n"+marker+"new\n" {
		t.Errorf("updated page = %q, %v", page, err)
	}
}
