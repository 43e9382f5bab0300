package metadata

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
)

// After its shutdown, Raft can queue a request and never complete its future.
func TestAClosedRegistryMakesNoRequestToRaft(t *testing.T) {
	t.Parallel()
	n := newCluster(t, 1, nil).leader()
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	err := n.await(t.Context(), func() raft.Future {
		t.Error("the request was made")
		return n.raft.Snapshot()
	})
	if !errors.Is(err, errClosed) {
		t.Errorf("await = %v, want errClosed", err)
	}
}
