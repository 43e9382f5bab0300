package metadata

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// The only voter reads without contacting other servers. Once a second voter is in its log, committed or not, it
// must confirm each read with that voter.
func TestOnlyTheOnlyVoterReadsWithoutARound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		defer w.close()
		w.form(2)
		lead := w.leaders()[0]
		other := w.running()[1]
		ref := newUpload(t, lead, "b", "k")
		if _, ok := other.readIndexAlone(); ok {
			t.Error("a non-voter has a read index of its own")
		}

		heal := w.net.block(direction{lead.node.id, other.node.id}, direction{other.node.id, lead.node.id})
		defer heal()
		if index, ok := lead.readIndexAlone(); !ok || index != lead.raft.CommitIndex() {
			t.Errorf("the only voter has read index %d, %t; want %d", index, ok, lead.raft.CommitIndex())
		}
		if _, err := lead.Upload(t.Context(), ref); err != nil {
			t.Errorf("read on the only voter: %v", err)
		}

		done, err := lead.changeServers(t.Context()) // keeps reconcileMembers from undoing the promotion below
		if err != nil {
			t.Fatal(err)
		}
		defer done()
		id := codec.Server{Node: other.node.id, Generation: 1}.ID()
		lead.raft.AddVoter(id, lead.servers()[1].Address, 0, 0)
		w.within(time.Second, "a second voter in the log", func() bool { voters, _ := lead.otherVoters(); return len(voters) == 1 })
		if _, leads := lead.leads(); !leads {
			t.Fatal("the leader stepped down before the read")
		}
		if _, err := lead.Upload(t.Context(), ref); !errors.Is(err, ErrUnavailable) {
			t.Errorf("read without the second voter = %v, want ErrUnavailable", err)
		}
	})
}

// Every node sees each acknowledged write while the cluster grows from one voter to three. When the first voter is
// partitioned afterwards, it no longer serves reads.
func TestReadsAreCurrentWhileVotersAreAdded(t *testing.T) {
	for seed := range uint64(5) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, seed+1, 1)
			defer w.close()
			w.form(2)
			first := w.leaders()[0]
			if err := first.AddMember(t.Context(), w.add().id, 1); err != nil {
				t.Fatal(err)
			}
			for i := 0; i < 10 || len(first.voterIDs()) < 3; i++ {
				if i == 10_000 {
					t.Fatal("no voters were added")
				}
				ref := newUpload(t, w.running()[i%2], "b", fmt.Sprint(i))
				for _, p := range w.running() {
					if _, err := p.Upload(t.Context(), ref); err != nil {
						t.Fatalf("read of write %d with %d voters: %v", i, len(first.voterIDs()), err)
					}
				}
				time.Sleep(5 * time.Millisecond)
			}

			newUpload(t, first, "b", "after the last promotion")
			for _, p := range w.running()[1:] {
				defer w.net.block(direction{first.node.id, p.node.id}, direction{p.node.id, first.node.id})()
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, err := first.Object(ctx, "b", "k"); !errors.Is(err, ErrUnavailable) {
				t.Errorf("read on the former only voter = %v, want ErrUnavailable", err)
			}
		})
	}
}
