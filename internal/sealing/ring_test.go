package sealing

import (
	"bytes"
	"encoding/base64"
	"errors"
	"strings"
	"testing"
)

func keyOf(b byte) string {
	return base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{b}, keySize))
}

func mustRing(t testing.TB, text string) Ring {
	t.Helper()
	r, err := ParseRing(text)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestSealedSecrets(t *testing.T) {
	old := mustRing(t, keyOf(1))
	both := mustRing(t, keyOf(2)+",\n"+keyOf(1)+"\n")
	sealed, err := old.Seal("KEY", "a secret")
	if err != nil || bytes.Contains(sealed, []byte("secret")) {
		t.Fatalf("sealed %q, %v", sealed, err)
	}
	again, err := old.Seal("KEY", "a secret")
	if err != nil || bytes.Equal(again, sealed) {
		t.Errorf("sealed alike twice: %x (%v)", again, err)
	}
	for name, r := range map[string]Ring{"the same ring": old, "a ring with a newer key in front": both} {
		if secret, err := r.Open("KEY", sealed); err != nil || secret != "a secret" {
			t.Errorf("%s: %q, %v", name, secret, err)
		}
	}
	if !old.SealedByFirst(sealed) || both.SealedByFirst(sealed) {
		t.Error("which key sealed it is not told")
	}
	if _, err := both.Open("OTHER", sealed); !errors.Is(err, errSealed) {
		t.Errorf("opened as another access key's: %v", err)
	}
	if _, err := mustRing(t, keyOf(3)).Open("KEY", sealed); !errors.Is(err, ErrNoKey) {
		t.Errorf("opened without its key: %v", err)
	}
	if _, err := (Ring)(nil).Seal("KEY", "s"); !errors.Is(err, ErrNoKey) {
		t.Errorf("sealed without a key: %v", err)
	}
	for i := range sealed {
		forged := bytes.Clone(sealed)
		forged[i] ^= 1
		if secret, err := old.Open("KEY", forged); err == nil {
			t.Errorf("byte %d changed: opened as %q", i, secret)
		}
		if _, err := old.Open("KEY", sealed[:i]); err == nil {
			t.Errorf("cut to %d bytes: opened", i)
		}
	}
}

func TestParseRingRefuses(t *testing.T) {
	for _, text := range []string{"x", keyOf(1)[4:], keyOf(1) + keyOf(1), keyOf(1) + ",short"} {
		if _, err := ParseRing(text); err == nil || strings.Contains(err.Error(), text) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func FuzzOpenSealed(f *testing.F) {
	ring := mustRing(f, keyOf(1))
	sealed, err := ring.Seal("KEY", "secret")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(sealed)
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		// Each fuzzing process has a seal of its own, of the one secret there is.
		if secret, err := ring.Open("KEY", b); err == nil && secret != "secret" {
			t.Errorf("%x opens as %q", b, secret)
		}
		if secret, err := ring.Open("OTHER", b); err == nil {
			t.Errorf("%x opens as %q for another key", b, secret)
		}
	})
}
