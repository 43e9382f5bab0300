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
	phaseDeleting = "deleting" // no object is left, and MinIO's other files are being deleted
	phaseFreed    = "freed"
)

// maxNamed limits each list of names in the state.
const maxNamed = 1000

// state is the content of datadir.TakeoverNote.
type state struct {
	Started  time.Time              `json:"started"`
	Cluster  string                 `json:"cluster,omitempty"` // the ID of the registry that the state describes; release 0.5 has none
	Phase    string                 `json:"phase,omitempty"`
	Activity string                 `json:"activity"` // the result of activity when MinIO's changes were last looked for
	Buckets  map[string]bucketState `json:"buckets"`  // those that have or had a migration

	accessState

	Changes  []string `json:"changes,omitempty"` // what MinIO has changed, and a resync has not handled yet
	Warnings []string `json:"warnings,omitempty"`

	request
	Refusal string `json:"refusal,omitempty"` // why the last request failed

	// A report is the findings of a free run that refused. Reports counts those that an operator has seen, and
	// ReportUnseen says that another is complete.
	Reports      int  `json:"reports,omitempty"`
	ReportUnseen bool `json:"report_unseen,omitempty"`

	FS     bool   `json:"fs,omitempty"`     // release 0.5 has retired a volume in FS mode
	Backup string `json:"backup,omitempty"` // the last registry backup that a free run made

	// These are set when the volume is freed.
	Kept           []string `json:"kept,omitempty"`
	DeletedByMinIO []string `json:"deleted_by_minio,omitempty"`
}

// bucketState describes a bucket of the volume as its migration knows it.
type bucketState struct {
	Settings string `json:"settings"`          // a digest
	Pending  bool   `json:"pending,omitempty"` // its quota and notification rules are still to be copied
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
