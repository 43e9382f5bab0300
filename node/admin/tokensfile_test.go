package admin

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTokensFileWithAnyLineEnding(t *testing.T) {
	for _, end := range []string{"\n", "\r\n", "\r"} {
		path := filepath.Join(t.TempDir(), "tokens")
		lines := []string{"# tokens", "ops admin 0123456789abcdef", "broken", ""}
		if err := os.WriteFile(path, []byte(strings.Join(lines, end)), 0o600); err != nil {
			t.Fatal(err)
		}
		tokens, err := ReadTokens(path)
		if len(tokens) != 1 || tokens[0].Secret != "0123456789abcdef" || err == nil || !strings.Contains(err.Error(), "line 3") {
			t.Errorf("line ending %q: %v, %v", end, tokens, err)
		}
	}
}
