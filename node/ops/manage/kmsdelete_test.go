package manage

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// scriptedDeletion is a registry whose deletion steps do what a test says.
type scriptedDeletion struct {
	key   metadata.KMSKey
	steps int
	step  func(*scriptedDeletion) (deleted bool, err error)
}

func (s *scriptedDeletion) KMSKey(context.Context, string, metadata.Freshness) (*metadata.KMSKey, error) {
	return &s.key, nil
}

func (s *scriptedDeletion) StepKMSKeyDeletion(_ context.Context, step metadata.KMSKeyDeletionStep) (int, bool, error) {
	s.steps++
	s.key.Deletion.Cursor, s.key.Deletion.AllowDataLoss = "row", step.AllowDataLoss
	deleted, err := s.step(s)
	return 1, deleted, err
}

func TestAKMSKeyDeletionEnds(t *testing.T) {
	for name, tc := range map[string]struct {
		step    func(*scriptedDeletion) (bool, error)
		clock   error
		steps   int
		refusal string
	}{
		"long scan": {step: func(s *scriptedDeletion) (bool, error) { return s.steps == 20, nil }, steps: 20},
		"used during each step": {
			step: func(*scriptedDeletion) (bool, error) { return false, metadata.ErrAccessChanged }, steps: kmsDeletionAttempts, refusal: "partctl kms disable k",
		},
		"used between requests": {
			step: func(s *scriptedDeletion) (bool, error) { s.key.Deletion.Cursor = ""; return false, nil }, steps: kmsDeletionAttempts, refusal: "partctl kms disable k",
		},
		"restored registry": {step: func(*scriptedDeletion) (bool, error) { return false, metadata.ErrRegistryHold }, steps: 1, refusal: "partctl registry release"},
		"wrong clock":       {clock: errors.New("the clock is ahead"), refusal: "the clock is ahead"},
	} {
		registry := &scriptedDeletion{step: tc.step}
		d := kmsDeleter{registry: registry, checkClock: func() error { return tc.clock }, now: time.Now} // one step per request
		var p admin.KMSKeyDeletionProgress
		var err error
		for err == nil && !p.Deleted && registry.steps < 100 {
			p, err = d.run(t.Context(), admin.KMSKeyDeletion{Name: "k", AllowDataLoss: true, Attempts: p.Attempts})
		}
		refused := errors.Is(err, admin.ErrRefused) && strings.Contains(err.Error(), tc.refusal)
		if registry.steps != tc.steps || refused != (tc.refusal != "") || p.Deleted == refused {
			t.Errorf("%s: %+v, %v after %d steps; want %q after %d", name, p, err, registry.steps, tc.refusal, tc.steps)
		}
	}
}
