package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// Leadership goes where an operator wants it, whichever node is asked, but not to a node
// that cannot lead.
func TestLeadershipIsTransferred(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, smallScheme)
	id := func(i int) layout.NodeID { return statusAt(t, c, i).Node.ID }
	transfer := func(through int, to layout.NodeID) (is admin.Leadership) {
		c.Await("a transfer", func() (err error) { // a busy machine has elections of its own
			if is, err = c.Admin(through).TransferLeadership(t.Context(), to); err != nil {
				return err
			}
			if s := statusAt(t, c, through); s.Leader == nil || *s.Leader != is.Leader || s.Term != is.Term {
				return fmt.Errorf("told %+v, but %+v leads in term %d", is, s.Leader, s.Term)
			}
			return nil
		})
		return is
	}
	var last admin.Leadership
	for _, to := range []int{1, 2, 3, 1, 1} { // node 1 is asked as leader, bystander and heir
		if last = transfer(1, id(to)); last.Leader.ID != id(to) {
			t.Errorf("%+v, want node %d", last, to)
		}
	}
	if is := transfer(2, layout.NodeID{}); is.Term <= last.Term {
		t.Errorf("to any other voter: %+v after %+v", is, last)
	}
	down := id(3)
	c.Must(c.Stop(3))
	for why, to := range map[string]layout.NodeID{"node3 cannot become the leader: it does not respond": down, "it is not a voter": {1}} {
		c.Await(why, func() error {
			_, err := c.Admin(1).TransferLeadership(t.Context(), to)
			if !errors.Is(err, admin.ErrRefused) || !strings.Contains(err.Error(), why) {
				return errors.Join(errWait, err)
			}
			return nil
		})
	}
}
