package takeover

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/partstore/partstore/node/datadir"
)

// The values of state.Phase after the copy. They are stored.
const (
	phaseDeleting = "deleting" // the verification has passed, and datadir.TakeoverList names the objects to delete
	phaseFreed    = "freed"
)

// The values of state.Request. They are stored.
const (
	requestResync  = "resync"
	requestFree    = "free"
	requestDiscard = "free-and-discard"
)

// maxNamed limits each list of names in the state.
const maxNamed = 1000

// state is the content of datadir.TakeoverNote.
type state struct {
	Started  time.Time              `json:"started"`
	Phase    string                 `json:"phase,omitempty"`
	Activity string                 `json:"activity"` // the result of activity when MinIO's changes were last looked for
	Buckets  map[string]bucketState `json:"buckets"`  // those that have or had a migration

	accessState

	Changes  []string `json:"changes,omitempty"` // what MinIO has changed, and a resync has not handled yet
	Warnings []string `json:"warnings,omitempty"`

	Request  string    `json:"request,omitempty"`
	Refusal  string    `json:"refusal,omitempty"`  // why the last request failed
	Uncopied []string  `json:"uncopied,omitempty"` // what the last verification found
	Verified time.Time `json:"verified,omitzero"`  // when the last successful verification began
	FS       bool      `json:"fs,omitempty"`       // the verified volume was in FS mode
	Kept     []string  `json:"kept,omitempty"`     // what was left in the volume when it was freed
}

// bucketState describes a bucket of the volume as its migration knows it.
type bucketState struct {
	Settings string `json:"settings"`           // a digest
	Contents string `json:"contents,omitempty"` // a digest of all versions; "" until it is computed
	Versions int64  `json:"versions"`           // the number of versions and delete markers in Contents
	Pending  bool   `json:"pending,omitempty"`  // its quota and notification rules are still to be copied

	// Complete says that a comparison has accounted for every version in Contents: it was copied, or a client has
	// overwritten or deleted it here. The registry forgets those changes when a migration ends.
	Complete bool `json:"complete,omitempty"`
	// Accounted is a time before which every version of the volume has been accounted for. It is zero if there is
	// no such time.
	Accounted time.Time `json:"accounted,omitzero"`
}

// loadState returns the zero state before the first start.
func loadState(dataDir string) (s state, err error) {
	path := filepath.Join(dataDir, datadir.TakeoverNote)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	if err != nil {
		return s, fmt.Errorf("cannot read %s: %w; restore it, or delete it, which brings back the buckets that you have deleted since the first start", path, err)
	}
	return s, nil
}

// snapshot returns the state. The caller must not change its maps and slices.
func (t *Takeover) snapshot() state {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.state
}

// update changes a copy of the state, saves it durably, and only then makes it current.
func (t *Takeover) update(change func(*state)) error {
	t.saving.Lock()
	defer t.saving.Unlock()
	s := t.snapshot()
	s.Buckets = map[string]bucketState{}
	maps.Copy(s.Buckets, t.snapshot().Buckets)
	change(&s)
	text, err := json.Marshal(s)
	if err == nil {
		err = datadir.SaveNote(t.cfg.DataDir, datadir.TakeoverNote, string(text)+"\n")
	}
	if err != nil {
		return fmt.Errorf("save the state of the takeover: %w", err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.state = s
	return nil
}

// updateBuckets saves the states of some buckets.
func (t *Takeover) updateBuckets(changed map[string]bucketState) error {
	if len(changed) == 0 {
		return nil
	}
	return t.update(func(s *state) { maps.Copy(s.Buckets, changed) })
}

// warn logs a warning, and keeps it for the status.
func (t *Takeover) warn(format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	t.log.Warn(text)
	if kept := t.snapshot().Warnings; len(kept) >= maxNamed || slices.Contains(kept, text) {
		return nil
	}
	return t.update(func(s *state) { s.Warnings = append(slices.Clip(s.Warnings), text) })
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
