package node

import (
	"context"
	"path/filepath"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/membership"
)

// Greeting is what somebody has to know who started a node for the first time.
type Greeting struct {
	Cluster layout.ClusterID
	Node    string // its name
	Founded bool   // the cluster; else the node joined it
	DataDir string

	// SecretsFile has the keys, as far as settings do not give them; those that they give
	// are "" here.
	SecretsFile                  string
	AccessKeyID, SecretAccessKey string

	Certificate *admin.Certificate // nil: clients speak plain HTTP

	Addrs   Addrs
	Host    string            // at which others reach the node
	Invite  *admin.Invitation // for the next node; nil if there can be none
	OneCopy bool              // of everything, for there is one drive
	Waits   error             // why the node does not serve yet; nil: it does
}

const (
	// greetingRound is how often a new node looks whether it serves.
	greetingRound = 20 * time.Millisecond
	// greetingTimeout is how long it waits for that. With some settings it takes more
	// nodes, and who is to start these has to know the keys.
	greetingTimeout = 5 * time.Second
)

// greet tells once what a new node made up, or was handed.
func (c *core) greet(ctx context.Context) error {
	if c.cfg.Greet == nil {
		return nil
	}
	kept, err := datadir.LoadSecrets(c.cfg.DataDir)
	if err == nil && (kept.Told || kept.ClusterSecret == "") {
		return nil
	}
	g := Greeting{
		Cluster: c.dir.Cluster(), Node: c.cfg.Name, Founded: len(kept.Seeds) == 0, DataDir: c.cfg.DataDir,
		SecretsFile: filepath.Join(c.cfg.DataDir, datadir.SecretsFile), AccessKeyID: kept.AccessKeyID, SecretAccessKey: kept.SecretAccessKey,
		Addrs: c.Addrs(), Certificate: c.servers.CertificateStatus(),
	}
	if g.Host, g.Waits = c.awaitService(ctx); ctx.Err() != nil {
		return nil
	}
	g.OneCopy = admin.CountGroups(c.view.Current()).Empty > 0
	if i, err := c.agent.NewInvitation(membership.InvitationLifetime); err == nil {
		g.Invite = &i
	}
	if err == nil {
		err = c.cfg.Greet(g)
	}
	if err == nil {
		err = c.dir.ChangeSecrets(func(s *datadir.Secrets) { s.Told = true })
	}
	if err != nil {
		c.log.Warn("cannot print the access keys; the next start tries again", "file", g.SecretsFile, "err", err)
	}
	return nil
}

// awaitService returns the host at which others reach the node once it serves, or for how
// long it is worth waiting, with the reason.
func (c *core) awaitService(ctx context.Context) (host string, waits error) {
	ctx, cancel := context.WithTimeout(ctx, greetingTimeout)
	defer cancel()
	tick := time.NewTicker(greetingRound)
	defer tick.Stop()
	for {
		self, _ := c.gossip.Member(c.id)
		if err := c.Ready(ctx); err == nil || ctx.Err() == nil {
			waits = err
		}
		if waits == nil && self.Host != "" {
			return self.Host, nil
		}
		select {
		case <-ctx.Done():
			return self.Host, waits
		case <-tick.C:
		}
	}
}
