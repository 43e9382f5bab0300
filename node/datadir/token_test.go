package datadir

import (
	"os"
	"path/filepath"
	"testing"
)

func TestATokenStaysAndIsForItsOwnerAlone(t *testing.T) {
	dir := t.TempDir()
	token, err := Token(dir)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := Token(dir); again != token || err != nil {
		t.Errorf("%q, then %q, %v", token, again, err)
	}
	info, err := os.Stat(filepath.Join(dir, TokenName))
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file is %v, %v", info.Mode(), err)
	}
	if other, _ := Token(t.TempDir()); other == token || !IsToken(other) {
		t.Errorf("another node has %q", other)
	}
	if err := os.WriteFile(filepath.Join(dir, TokenName), []byte(token[:20]), 0o600); err != nil { // simulate a file that a crash or an editor truncated
		t.Fatal(err)
	}
	if replaced, err := Token(dir); !IsToken(replaced) || replaced == token || err != nil {
		t.Errorf("in place of half a token: %q, %v", replaced, err)
	}
}

func TestOnlyTokensAreTokens(t *testing.T) {
	for _, text := range []string{"", "partstore-", "root:x:0:0", "partstore-abcdefghijklmnopqrstuvwxyz", "partstore-ABCDEFGHIJKLMNOPQRSTUVWXY\n"} {
		if IsToken(text) {
			t.Errorf("%q counts as a token", text)
		}
	}
}
