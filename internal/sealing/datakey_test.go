package sealing

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

var update = flag.Bool("update", false, "rewrite golden files")

func TestDataKeys(t *testing.T) {
	old, both := mustRing(t, keyOf(1)), mustRing(t, keyOf(2)+","+keyOf(1))
	id, key := layout.NewUploadID(), DataKey{1, 2, 3}
	sealed, err := old.SealDataKey(id, key)
	if err != nil || bytes.Contains(sealed, key[:]) {
		t.Fatalf("sealed %x, %v", sealed, err)
	}
	if got, err := both.OpenDataKey(id, sealed); err != nil || got != key {
		t.Errorf("opened %x, %v", got, err)
	}
	if _, err := old.OpenDataKey(layout.NewUploadID(), sealed); !errors.Is(err, errSealed) {
		t.Errorf("opened as another upload's: %v", err)
	}
	if _, err := mustRing(t, keyOf(3)).OpenDataKey(id, sealed); !errors.Is(err, ErrNoKey) {
		t.Errorf("opened without its key: %v", err)
	}
	if _, err := Ring(nil).SealDataKey(id, key); !errors.Is(err, ErrNoKey) {
		t.Errorf("sealed without a key: %v", err)
	}
	for i := range sealed {
		forged := bytes.Clone(sealed)
		forged[i] ^= 1
		if got, err := old.OpenDataKey(id, forged); err == nil {
			t.Errorf("byte %d changed: opened as %x", i, got)
		}
		if _, err := old.OpenDataKey(id, sealed[:i]); err == nil {
			t.Errorf("cut to %d bytes: opened", i)
		}
	}
	fresh, err := both.ResealDataKey(id, sealed)
	if err != nil || !both.SealedByFirst(fresh) {
		t.Fatalf("resealed %x, %v", fresh, err)
	}
	if got, err := mustRing(t, keyOf(2)).OpenDataKey(id, fresh); err != nil || got != key {
		t.Errorf("the new key alone opens %x, %v", got, err)
	}
	if again, err := both.ResealDataKey(id, fresh); err != nil || again != nil {
		t.Errorf("resealed twice: %x, %v", again, err)
	}
}

// What is sealed stays in rows for as long as the object: if this fails, the change needs a
// new version.
func TestSealedFormIsStable(t *testing.T) {
	const path = "testdata/datakey.golden"
	ring, id, key := mustRing(t, keyOf(1)), layout.UploadID{1, 2, 3}, DataKey{4, 5, 6}
	if *update {
		sealed, err := ring.SealDataKey(id, key)
		if err == nil {
			err = os.WriteFile(path, []byte(hex.EncodeToString(sealed)+"\n"), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	sealed, err := hex.DecodeString(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := ring.OpenDataKey(id, sealed); err != nil || got != key {
		t.Errorf("opened %x, %v", got, err)
	}
}
