package replace

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
)

// decideStart is planStart, but it checks the join token first, or asks for one if it is needed.
func (c *Command) decideStart(ctx context.Context, m *machine) (startPlan, error) {
	if c.Token != "" && !m.member {
		cluster, err := node.InvitingCluster(ctx, c.Address, c.Token)
		if err != nil {
			return startPlan{}, fmt.Errorf(`%w. If this node was the voter of two, leave out --join and --token. `+
				`If the other nodes keep reporting no_leader, see docs/guides/recover-quorum.md`, err)
		}
		m.token = true
		m.otherCluster = !cluster.IsZero() && !m.trace.Cluster.IsZero() && cluster != m.trace.Cluster
	}
	p, err := planStart(m.machineFacts)
	switch {
	case errors.Is(err, errNeedsToken) && c.DryRun:
		c.say(`The node will need a join token, which "partctl node invite" prints on another node.`)
		m.token = true
		return planStart(m.machineFacts)
	case errors.Is(err, errNeedsToken) && c.Terminal != nil:
		if err := c.askForToken(ctx); err != nil {
			return p, err
		}
		return c.decideStart(ctx, m)
	case errors.Is(err, errNoMirror):
		if advice := datadir.BackupCopyAdvice(m.dataDir, m.driveDirs); advice != "" {
			return p, fmt.Errorf("%w.\n%s", err, advice)
		}
	}
	return p, err
}

func (c *Command) showStart(m machine, p startPlan) {
	if len(p.steps) == 0 {
		return
	}
	c.say("To bring the node up, this command will:")
	for _, s := range p.steps {
		c.say("  - %s", c.describe(m, s))
	}
	if m.otherCluster {
		c.say("Warning: the token is not from this machine's cluster, %s. That is right only after a recovery or restore.", m.trace.Cluster)
	}
	if slices.Contains(p.steps, recoverMirror) {
		written := m.newest.Written.Round(time.Second)
		c.say("The mirror was last written at %s, %s ago. Later changes are lost, so check that the drive failed then.",
			written.Format(time.RFC3339), time.Since(written).Round(time.Second))
		for _, dir := range m.absentDirs {
			c.say("Warning: no drive was found in %s. If it still exists, mount it first: it may have a newer mirror.", terminal.Word(dir))
		}
	}
}

func (c *Command) describe(m machine, s step) string {
	switch s {
	case stopService:
		return "stop the service"
	case changeOwner:
		return c.describeHandOver(m.disk)
	case changeOtherOwners:
		var lines []string
		for _, d := range m.rootDisks {
			lines = append(lines, c.describeHandOver(d))
		}
		return strings.Join(lines, "\n  - ")
	case recoverMirror:
		return fmt.Sprintf("recover node %s of cluster %s from the mirror in %s",
			terminal.Word(m.newest.Identity.Name), m.newest.Cluster, terminal.Word(m.newest.Dir))
	case createDrive:
		return "create an empty drive, because the node has no other to start with"
	case joinCluster:
		if m.usedDrives > 0 {
			return "rejoin the cluster, and keep the data on the node's other drives"
		}
		text := "join the cluster with a new node ID, because the node has no other drive"
		for _, dir := range m.readded {
			text += "\n  - add " + terminal.Word(dir) + " as a drive"
		}
		return text
	}
	return "enable and start the service"
}

func (c *Command) describeHandOver(d disk) string {
	return "give " + d.fileSystem().Describe(c.User.User)
}

// start executes a plan.
func (c *Command) start(ctx context.Context, m machine, p startPlan) error {
	if p.confirm {
		if err := c.confirm(ctx); err != nil {
			return err
		}
	}
	var note *datadir.Replacement
	if slices.Contains(p.steps, joinCluster) {
		note = &datadir.Replacement{Former: m.trace.Node, Drive: m.trace.Drive, Added: m.readded}
	}
	for _, s := range p.steps {
		if err := c.take(ctx, m, s, note); err != nil {
			return fmt.Errorf("%w\nFix that, and repeat this command", err)
		}
	}
	return nil
}

func (c *Command) take(ctx context.Context, m machine, s step, note *datadir.Replacement) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	switch s {
	case stopService:
		return systemd.Run(ctx, "stop", systemd.Unit)
	case changeOwner:
		return m.disk.handOver(c.User, note)
	case changeOtherOwners:
		for _, d := range m.rootDisks {
			if err := d.handOver(c.User, nil); err != nil {
				return err
			}
		}
		return nil
	case joinCluster:
		if err := c.User.Do(func() error { return datadir.SaveReplacement(m.dataDir, *note) }); err != nil || c.Token == "" {
			return err
		}
		return c.Invite(c.Address, c.Token)
	case recoverMirror:
		return c.User.Do(func() error {
			_, err := m.newest.Recover(ctx, m.dataDir)
			return err
		})
	case createDrive:
		return c.User.Do(func() error {
			_, err := datadir.ReplaceDrive(m.dataDir, append([]string{m.disk.dir}, m.driveDirs...))
			if errors.Is(err, datadir.ErrAllDrivesDead) { // the start creates the drive
				return nil
			}
			return err
		})
	}
	return systemd.Run(ctx, "enable", "--now", systemd.Unit)
}
