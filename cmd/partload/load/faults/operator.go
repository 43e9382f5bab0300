package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

// operator has the operations that need the admin API.
type operator interface {
	// voters returns the registry's voters, with the leader first.
	voters(ctx context.Context) ([]int, error)
	// clean returns nil if every node is ready and nothing is left to heal.
	clean(ctx context.Context) error
	// replacing returns the steps before and after a node loses its drives.
	replacing(node int) (note, giveUp step)
}

var errNoOperator = errors.New("cannot find the leader without an admin API; name nodes by number")

// Leader returns the node that leads the registry.
func (c *Cluster) Leader(ctx context.Context) (int, error) {
	if c.operator == nil {
		return 0, errNoOperator
	}
	voters, err := c.operator.voters(ctx)
	if err != nil {
		return 0, err
	}
	return voters[0], nil
}

// api implements operator with the nodes' admin API.
type api struct {
	nodes   []Node
	clients map[Node]func() (*admin.Client, error)
}

func newAPI(nodes []Node, token string) api {
	a := api{nodes, map[Node]func() (*admin.Client, error){}}
	for _, n := range nodes {
		a.clients[n] = sync.OnceValues(func() (*admin.Client, error) { return admin.NewClient(n.Admin, token) })
	}
	return a
}

// askTimeout limits the requests to one node, which may be frozen.
const askTimeout = 10 * time.Second

type question func(context.Context, *admin.Client) error

func (a api) ask(ctx context.Context, n Node, q question) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	client, err := a.clients[n]()
	if err != nil {
		return err
	}
	if err := q(ctx, client); err != nil {
		return fmt.Errorf("%s: %w", n.Name, err)
	}
	return nil
}

// askAny tries the nodes in turn until one responds.
func (a api) askAny(ctx context.Context, q question) (err error) {
	for _, n := range a.nodes {
		if err = a.ask(ctx, n, q); err == nil {
			break
		}
	}
	return err
}

func (a api) voters(ctx context.Context) (voters []int, err error) {
	number := func(ref admin.NodeRef) int {
		return 1 + slices.IndexFunc(a.nodes, func(n Node) bool { return n.Name == ref.Name })
	}
	err = a.askAny(ctx, func(ctx context.Context, c *admin.Client) error {
		s, err := c.Status(ctx)
		if err != nil {
			return err
		}
		if s.Leader == nil || number(*s.Leader) == 0 {
			return errors.New("none of the nodes is the leader")
		}
		voters = []int{number(*s.Leader)}
		for _, v := range s.Voters {
			if n := number(v); n != 0 && !slices.Contains(voters, n) {
				voters = append(voters, n)
			}
		}
		return nil
	})
	return voters, err
}

func (a api) clean(ctx context.Context) error {
	for _, n := range a.nodes {
		if err := a.ask(ctx, n, func(ctx context.Context, c *admin.Client) error { return c.Ready(ctx) }); err != nil {
			return err
		}
	}
	return a.ask(ctx, a.nodes[0], func(ctx context.Context, c *admin.Client) error {
		waits, err := health.UntilClean(ctx, c)
		if len(waits) > 0 {
			return errors.New(strings.Join(waits, "; "))
		}
		return err
	})
}

// replacing returns the steps that let a wiped node join again under its old name. note records the node's ID
// before the wipe, and giveUp marks the drives of that ID dead, as an operator would.
func (a api) replacing(node int) (note, giveUp step) {
	var old layout.NodeID
	note = a.forNodes(func(_ context.Context, _ *admin.Client, n admin.Node) error {
		if n.Name == a.nodes[node-1].Name && n.Alive {
			old = n.ID
		}
		return nil
	})
	giveUp = a.forNodes(func(ctx context.Context, c *admin.Client, n admin.Node) error {
		for _, s := range n.Stores {
			if n.ID != old || s.Duty == "dead" {
				continue
			}
			dead := admin.StoreDecision{Store: s.ID, Version: s.Version, Duty: "dead", NoRoom: true, Reason: "wiped by a plan of faults"}
			if _, err := c.DecideStore(ctx, dead); err != nil {
				return err
			}
		}
		return nil
	})
	return note, giveUp
}

// forNodes returns a step that visits all nodes of the registry, and starts over after an error.
func (a api) forNodes(visit func(context.Context, *admin.Client, admin.Node) error) step {
	q := func(ctx context.Context, c *admin.Client) error {
		list, err := c.Nodes(ctx)
		for _, n := range list.Nodes {
			err = errors.Join(err, visit(ctx, c, n))
		}
		return err
	}
	return func(ctx context.Context) error {
		return retry(ctx, func(ctx context.Context) error { return a.askAny(ctx, q) })
	}
}
