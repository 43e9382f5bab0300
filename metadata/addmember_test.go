package metadata

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/topology"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A leader that is partitioned while it adds a member must not report success. The entry is not committed, so the
// next leader may not have it.
func TestAddMemberWaitsForTheCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		w.form(3)
		w.within(time.Minute, "a leader", func() bool { return len(w.leaders()) == 1 })
		lead := w.leaders()[0]
		var all []direction
		for _, p := range w.running() {
			all = append(all, direction{lead.node.id, p.node.id}, direction{p.node.id, lead.node.id})
		}
		heal := w.net.block(all...)
		fresh := codec.Server{Node: layout.NewNodeID(), Generation: 1}
		adding := make(chan error)
		go func() { adding <- lead.AddMember(t.Context(), fresh.Node, fresh.Generation) }()
		w.within(time.Second, "an entry that adds the member", func() bool { return len(lead.servers()) == 4 })
		if err := lead.addServer(t.Context(), fresh, topology.DesiredRoles{}); refusedMembers(err) != statusNotLeader {
			t.Errorf("add the member again = %v, want that it does not lead", err)
		}
		heal()
		if err := <-adding; err != nil {
			t.Errorf("add the member, across two leaders = %v", err)
		}
		for _, p := range w.running() {
			w.within(time.Minute, "four members", func() bool { return len(p.servers()) == 4 })
		}
		w.close()
	})
}

// A membership change waits while another change holds the lock of changeServers.
func TestServersAreChangedOneAfterTheOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		w.form(3)
		w.within(time.Minute, "a leader", func() bool { return len(w.leaders()) == 1 })
		lead := w.leaders()[0]
		done, err := lead.changeServers(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		adding := make(chan error, 1)
		go func() { adding <- lead.AddMember(t.Context(), layout.NewNodeID(), 1) }()
		time.Sleep(lead.cfg.Timeout / 2)
		if n := len(lead.servers()); n != 3 {
			t.Errorf("%d servers while another change holds the lock, want 3", n)
		}
		done()
		if err := <-adding; err != nil || len(lead.servers()) != 4 {
			t.Errorf("add a member = %v; %d servers, want 4", err, len(lead.servers()))
		}
		w.close()
	})
}
