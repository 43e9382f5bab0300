package object

import (
	"errors"
	"fmt"
	"testing"

	"github.com/partstore/partstore/metadata"
)

// While the nodes' metadata has diverged, no client is told that an object does not exist.
func TestNoNotFoundWhileMetadataHasDiverged(t *testing.T) {
	var split error
	s := New(Config{Split: func() error { return split }})
	absent := fmt.Errorf("get: %w", metadata.ErrObjectNotFound)
	if err := s.Doubt(absent); !errors.Is(err, metadata.ErrObjectNotFound) {
		t.Errorf("without a doubt: %v", err)
	}
	split = errors.New("node 2 has diverged metadata")
	if err := s.Doubt(absent); !errors.Is(err, ErrMayExist) || errors.Is(err, metadata.ErrObjectNotFound) {
		t.Errorf("in doubt: %v", err)
	}
	if err := s.Doubt(ErrDenied); !errors.Is(err, ErrDenied) {
		t.Errorf("another error: %v", err)
	}
}
