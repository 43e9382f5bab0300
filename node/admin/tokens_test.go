package admin_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestABadLineOfTokensIsNamedAndNotQuoted(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tokens")
	good := []admin.Token{{Name: "desk", Right: admin.RightRead, Secret: "SECRET#0123456789"}}
	for line, want := range map[string]string{
		"SECRET-all-by-itself":          "three words",
		"desk SECRET-9876543210 read":   "the role must be",
		"desk read SECRET":              "fewer than 16",
		"night admin SECRET#0123456789": "the same token",
	} {
		os.WriteFile(file, []byte("\ufeff# who may look\r\ndesk\tread  SECRET#0123456789 # until May\r\n\r\n"+line), 0o600)
		tokens, err := admin.ReadTokens(file)
		if !slices.Equal(tokens, good) {
			t.Errorf("beside %q: %v, want %v", line, tokens, good)
		}
		if err == nil || !strings.Contains(err.Error(), "line 4: ") || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%q: %v, want line 4 and %q", line, err, want)
		}
	}
}
