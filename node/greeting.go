package node

import (
	"context"
	"path/filepath"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/datadir"
)

// Greeting is the information that an operator needs after the first start of a node, such as its addresses and
// the root access key. It is passed to Config.Greet.
type Greeting struct {
	Cluster layout.ClusterID
	Node    string // the node's name
	Founded bool   // true if the node bootstrapped the cluster, false if it joined
	DataDir string

	// SecretsFile is the path of the file in which the node saved its secrets. AccessKeyID and SecretAccessKey are
	// the root credentials from that file. A credential that comes from the node's settings is not saved in the
	// file, so its field is empty.
	SecretsFile                  string
	AccessKeyID, SecretAccessKey string

	Certificate *admin.Certificate // nil if clients use plain HTTP

	Addrs   Addrs
	Host    string            // the host at which other nodes reach this node
	Invite  *admin.Invitation // a join token, with which another node can join the cluster; nil if this node cannot issue one
	OneCopy bool              // true if there are too few drives for redundancy, as in a cluster with one drive
	Waits   error             // why the node is not ready yet; nil if it is ready
}

const (
	// greetingPollInterval is how often awaitReady checks whether the node is ready.
	greetingPollInterval = 20 * time.Millisecond
	// greetingTimeout is how long awaitReady waits. The greeting cannot wait indefinitely: with some settings the
	// node is not ready until more nodes have joined, and the operator needs the greeting to add them.
	greetingTimeout = 5 * time.Second
)

// greet calls Config.Greet, unless that call has already succeeded at an earlier start. It does so only if the
// node's cluster secret is saved in secrets.json, which means that the node generated the secret or received it
// when it joined. After a successful call, greet records in that file that the greeting was shown. An error is
// only logged, and the next start tries again.
func (c *core) greet(ctx context.Context) error {
	if c.cfg.Greet == nil {
		return nil
	}
	saved, err := datadir.LoadSecrets(c.cfg.DataDir)
	if err == nil && (saved.Told || saved.ClusterSecret == "") {
		return nil
	}
	g := Greeting{
		Cluster: c.dir.Cluster(), Node: c.cfg.Name, Founded: len(saved.Seeds) == 0, DataDir: c.cfg.DataDir,
		SecretsFile: filepath.Join(c.cfg.DataDir, datadir.SecretsFile), AccessKeyID: saved.AccessKeyID, SecretAccessKey: saved.SecretAccessKey,
		Addrs: c.Addrs(), Certificate: c.servers.CertificateStatus(),
	}
	if g.Host, g.Waits = c.awaitReady(ctx); ctx.Err() != nil {
		return nil
	}
	g.OneCopy = admin.CountGroups(c.view.Current()).Empty > 0
	if i, err := c.agent.NewJoinToken(membership.JoinTokenLifetime); err == nil {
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

// awaitReady waits until the node is ready and knows the host at which other nodes reach it, or until
// greetingTimeout has passed. It returns that host. If the node is not ready, it also returns the reason.
func (c *core) awaitReady(ctx context.Context) (host string, notReady error) {
	ctx, cancel := context.WithTimeout(ctx, greetingTimeout)
	defer cancel()
	tick := time.NewTicker(greetingPollInterval)
	defer tick.Stop()
	for {
		self, _ := c.gossip.Member(c.id)
		if err := c.Ready(ctx); err == nil || ctx.Err() == nil {
			notReady = err
		}
		if notReady == nil && self.Host != "" {
			return self.Host, nil
		}
		select {
		case <-ctx.Done():
			return self.Host, notReady
		case <-tick.C:
		}
	}
}
