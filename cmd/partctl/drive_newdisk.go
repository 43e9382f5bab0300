package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"github.com/partstore/partstore/cmd/internal/newdisk"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// newDisk is a new disk of this machine, which its node cannot use or check until it owns it.
type newDisk struct {
	newdisk.Disk
	user newdisk.User
	node admin.NodeRef
}

// findNewDisk returns nil unless root runs the command on the machine of the node, and an empty disk of root is mounted at dir.
// The node's identity file proves that, where a loopback address may be a tunnel.
func findNewDisk(ctx context.Context, c *admin.Client, node layout.NodeID, dir string) *newDisk {
	if os.Geteuid() != 0 || !datadir.IsMountPoint(filepath.Clean(dir)) {
		return nil
	}
	s, err := c.Status(ctx)
	if err != nil || s.Node.ID != node { // the request that follows reports the error
		return nil
	}
	if id, err := datadir.Load(s.DataDir, ""); err != nil || id.Node != node {
		return nil
	}
	owner := datadir.OwnerOf(s.DataDir)
	to := newdisk.User{Name: strconv.Itoa(owner.UID), UID: owner.UID, GID: owner.GID}
	if account, err := user.LookupId(to.Name); err == nil {
		to.Name = account.Username
	}
	d, isNew := newdisk.At(dir, to)
	if !isNew {
		return nil
	}
	return &newDisk{d, to, s.Node}
}

func (e *env) give(d *newDisk) error {
	if err := d.Give(d.user, nil); err != nil {
		return err
	}
	if e.output != formJSON {
		fmt.Fprintf(e.out, "Gave %s.\n", d.Describe(d.user))
	}
	return nil
}

// previewGiving is a dry run with a new disk. result is its output in JSON.
func (e *env) previewGiving(d *newDisk, result any) error {
	e.warn([]string{"the node can check the drive only once it owns it, so the command may still be refused"})
	return e.print(result, func(w io.Writer) {
		fmt.Fprintf(w, "Would give %s, and then add it as a drive.\nNothing was done.\n", d.Describe(d.user))
	})
}
