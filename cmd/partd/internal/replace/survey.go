package replace

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
)

// machine is machineFacts with the details that are needed to show and execute a plan.
type machine struct {
	machineFacts
	driveDirs []string
	readded   []string // the new disks in place of added drives, which a node with a new ID does not know
	trace     datadir.Trace
	newest    datadir.Mirror
}

// survey collects the facts about this machine. It changes nothing.
func (c *Command) survey(ctx context.Context) (m machine, err error) {
	m.dataDir, m.fromMirror = c.Node.DataDir, c.FromMirror
	id, err := datadir.Load(m.dataDir, c.Node.Name)
	if err != nil {
		return m, fmt.Errorf("cannot read the data directory; if its disk has failed, mount the new one in its place first: %w", err)
	}
	m.member = id.Formed
	m.driveDirs = datadir.DriveDirs(m.dataDir, c.Node.StoreDirs)
	if m.disk, err = locate(c.Mount, m.dataDir, m.driveDirs, id.Drives); err != nil {
		return m, err
	}
	if err := m.disk.examine(c.User); err != nil {
		return m, err
	}
	responds := c.responds(ctx)
	m.running = responds
	if c.Service != nil {
		m.service, m.enabled, m.running = true, c.Service.Enabled, c.Service.Running
	}
	if m.member { // the other drives of a running node are not read, because one of them may hang
		m.lostAllData = !responds && c.Node.NoChunksInDataDir && m.lacksDrives(id)
		return m, nil
	}
	c.surveyOtherDrives(&m)
	if err := c.surveyPast(&m); err != nil {
		return m, err
	}
	err = c.surveyMirror(ctx, &m)
	return m, err
}

// surveyOtherDrives looks at the drives of a machine whose data directory is lost.
func (c *Command) surveyOtherDrives(m *machine) {
	for _, dir := range slices.DeleteFunc(slices.Clone(m.driveDirs), m.disk.contains) {
		if _, _, err := chunkstore.Identify(vfs.OS{}, dir); err == nil {
			m.usedDrives++
			continue
		}
		d, isNew := c.newDiskFor(dir)
		if !isNew {
			m.absentDirs = append(m.absentDirs, dir)
			continue
		}
		if !d.owned {
			m.rootDisks = append(m.rootDisks, d)
		}
		if !slices.ContainsFunc(c.Node.StoreDirs, func(listed string) bool { return datadir.SameDir(listed, dir) }) {
			m.readded = append(m.readded, dir)
		}
	}
	if m.usedDrives > 0 { // the node keeps its identity, so each of those disks replaces a drive in a run of its own
		for _, d := range m.rootDisks {
			m.absentDirs = append(m.absentDirs, d.dir)
		}
		m.rootDisks, m.readded = nil, nil
	}
}

// newDiskFor reports whether an empty file system is mounted at dir, so that its drive is not merely unmounted. If dir does not
// exist, the file system can be mounted at its parent, unless that is a directory such as /mnt, below which disks are mounted.
func (c *Command) newDiskFor(dir string) (d disk, isNew bool) {
	mount := dir
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) && filepath.Dir(filepath.Dir(dir)) != "/" {
		mount = filepath.Dir(dir)
	}
	d, err := locate(mount, c.Node.DataDir, []string{dir}, nil)
	if err != nil || d.data || d.examine(c.User) != nil {
		return d, false
	}
	return d, d.checkNew() == nil
}

// responds is false only if nothing listens at the node's admin address.
func (c *Command) responds(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	client, err := c.client()
	return err == nil && !errors.Is(client.Ready(ctx), syscall.ECONNREFUSED)
}

func (m machine) lacksDrives(id datadir.Identity) bool {
	wasHere := slices.ContainsFunc(id.Drives, func(k datadir.KnownDrive) bool { return datadir.SameDir(k.Dir, m.disk.dir) })
	return wasHere && !slices.ContainsFunc(m.driveDirs, func(dir string) bool {
		_, _, err := chunkstore.Identify(vfs.OS{}, dir)
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// surveyPast reads what the former node, and earlier runs of the command, have left.
func (c *Command) surveyPast(m *machine) (err error) {
	if m.trace, _, err = datadir.FindTrace(m.dataDir); err != nil {
		return err
	}
	m.vote = m.trace.Vote
	note, err := datadir.LoadReplacement(m.dataDir)
	if err != nil {
		return err
	}
	m.joinBegun = note != nil
	saved, err := datadir.LoadSecrets(m.dataDir)
	have := saved.Or(datadir.Secrets{Seeds: c.Node.Seeds, ClusterSecret: c.Node.ClusterSecret})
	m.seeds = len(have.Seeds) > 0 && have.ClusterSecret != ""
	return err
}

func (c *Command) surveyMirror(ctx context.Context, m *machine) (err error) {
	m.newest, err = datadir.FindMirror(m.driveDirs)
	m.mirror = err == nil
	switch {
	case c.Token != "" || m.vote == datadir.VoteOthers:
		return nil
	case errors.Is(err, syscall.EIO):
		return fmt.Errorf("a drive that may have the mirror cannot be read: %w", err)
	case !m.mirror:
		return nil
	case !m.trace.Node.IsZero() && (m.trace.Node != m.newest.Node || m.trace.Cluster != m.newest.Cluster):
		m.staleMirror = true
		return nil
	}
	m.staleMirror, m.silentPeer, err = m.newest.AskPeers(ctx, c.Node.ClusterSecret)
	return err
}
