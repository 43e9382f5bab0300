package manage

import (
	"context"
	"encoding/base64"
	"errors"
	"log/slog"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
)

// heldKeys is a registry of data keys, whose positions are how many come before.
type heldKeys struct {
	keys  []metadata.HeldKey
	calls int // of ResealDataKeys that still succeed
}

var errKilled = errors.New("killed")

func (h *heldKeys) DataKeys(_ context.Context, after []byte, limit int) ([]metadata.HeldKey, int, []byte, error) {
	from := len(after)
	to := min(from+limit, len(h.keys))
	if to == len(h.keys) {
		return h.keys[from:to], to - from, nil, nil
	}
	return h.keys[from:to], to - from, make([]byte, to), nil
}

func (h *heldKeys) ResealDataKeys(_ context.Context, keys []metadata.ResealedKey) error {
	if h.calls--; h.calls < 0 {
		return errKilled
	}
	for _, k := range keys {
		i := slices.IndexFunc(h.keys, func(held metadata.HeldKey) bool { return held.ID == k.ID })
		h.keys[i].DataKey = k.Sealed
	}
	return nil
}

func ringOf(t *testing.T, keys ...byte) sealing.Ring {
	t.Helper()
	text := ""
	for _, key := range keys {
		text += base64.StdEncoding.EncodeToString(append(make([]byte, 31), key)) + ","
	}
	ring, err := sealing.ParseRing(text)
	if err != nil {
		t.Fatal(err)
	}
	return ring
}

func TestResealingMayBeKilled(t *testing.T) {
	const count, limit = 500, 130
	old, both, fresh := ringOf(t, 1), ringOf(t, 2, 1), ringOf(t, 2)
	h := &heldKeys{calls: 3}
	for i := range count {
		id := layout.NewUploadID()
		sealed, err := old.SealDataKey(id, sealing.DataKey{byte(i), byte(i >> 8)})
		if err != nil {
			t.Fatal(err)
		}
		h.keys = append(h.keys, metadata.HeldKey{UploadRef: metadata.UploadRef{ID: id}, DataKey: sealed})
	}
	// all goes through the keys once, and says how many were sealed and how many did not open.
	all := func(ring sealing.Ring) (sealed, lost int, err error) {
		for after := []byte(nil); ; {
			done, err := resealer{h, ring, slog.New(slog.DiscardHandler)}.step(t.Context(), after, limit)
			sealed, lost, after = sealed+done.Sealed, lost+done.Lost, done.Next
			if err != nil || after == nil {
				return sealed, lost, err
			}
		}
	}
	before, _, err := all(both)
	if !errors.Is(err, errKilled) || before == 0 || before == count {
		t.Fatalf("%d sealed, %v", before, err)
	}
	if sealed, lost, err := all(fresh); sealed != 0 || lost != count-before || err != nil {
		t.Errorf("without the old key: %d sealed, %d lost, %v; want %d lost", sealed, lost, err, count-before)
	}
	h.calls = count
	if sealed, lost, err := all(both); sealed != count-before || lost != 0 || err != nil {
		t.Errorf("the second time: %d sealed, %d lost, %v; want %d sealed", sealed, lost, err, count-before)
	}
	for i, k := range h.keys {
		if key, err := fresh.OpenDataKey(k.ID, k.DataKey); err != nil || key != (sealing.DataKey{byte(i), byte(i >> 8)}) {
			t.Errorf("key %d is %x, %v", i, key, err)
		}
	}
}
