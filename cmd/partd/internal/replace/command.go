package replace

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/cmd/internal/newdisk"
	"github.com/partstore/partstore/internal/host/nextboot"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node"
)

// Request holds the arguments of the command.
type Request struct {
	Mount          string // absolute and clean
	Old            string
	Address, Token string
	FromMirror     bool
	DryRun, Yes    bool
}

// User is the account that runs the node.
type User struct {
	newdisk.User
	Do func(func() error) error // runs a function with the account's permissions
}

func (u User) canWrite(dir string) bool {
	return u.Do(func() error { return unix.Faccessat(unix.AT_FDCWD, dir, unix.W_OK|unix.X_OK, unix.AT_EACCESS) }) == nil
}

// Service is the state of the systemd service.
type Service struct{ Enabled, Running bool }

// Command is one run of "partd replace-drive".
type Command struct {
	Request
	Node     node.Config // with absolute directories
	AdminURL string
	User     User
	Service  *Service // nil if something else runs the node

	// Invite presents a join token, and saves the cluster's secrets and seeds in the data directory.
	Invite func(address, token string) error

	Out      io.Writer
	Terminal io.Reader // nil if nobody can answer questions
}

// Run replaces the drive. Unless this is a dry run, nil means that the node runs and uses the new disk.
func (c *Command) Run(ctx context.Context) error {
	m, err := c.survey(ctx)
	if err != nil {
		return err
	}
	if err := m.checkDisk(); err != nil {
		return err
	}
	warnings, err := c.checkNextBoot(ctx, m.disk)
	if err != nil {
		return err
	}
	defer func() { // last, where the operator will see them
		for _, p := range warnings {
			c.say("Fix this before the next reboot: %s", p)
		}
	}()
	start, err := c.decideStart(ctx, &m)
	if err != nil {
		return err
	}
	c.showStart(m, start)
	if c.DryRun && (!m.member || !m.running || m.lostAllData) {
		c.say("Once the node runs, the old drive is retired if that is safe.\nNothing was done.")
		return nil
	}
	if !c.DryRun {
		if err := c.start(ctx, m, start); err != nil {
			return err
		}
	}
	if !m.service && !m.running {
		return errors.New("the replacement is not finished. Start the node as usual, and repeat this command to retire the old drive")
	}
	return c.retire(ctx, m.disk, len(start.steps) > 0)
}

func (c *Command) checkNextBoot(ctx context.Context, d disk) (warnings []nextboot.Problem, _ error) {
	if c.Service == nil {
		return nil, nil
	}
	problems := nextboot.Check(ctx, nextboot.Directory{Path: d.dir, Data: d.data, DataDir: c.Node.DataDir})
	if !slices.ContainsFunc(problems, func(p nextboot.Problem) bool { return p.Blocking }) {
		return problems, nil
	}
	message := terminal.Word(d.mount) + " would not work after a reboot, so nothing was changed:"
	for _, p := range problems {
		message += "\n" + p.String()
	}
	return nil, errors.New(message)
}

func (c *Command) say(format string, args ...any) { fmt.Fprintf(c.Out, format+"\n", args...) }
