package datadir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
)

// Trace records that a data directory belonged to a node of a cluster. An empty data directory may be new, or may
// be empty because its drive is not mounted. To tell these cases apart, a node writes its Trace to trace files
// outside the directory, where they remain visible without that drive (see LeaveTrace).
type Trace struct {
	Node    layout.NodeID    `json:"node"`
	Name    string           `json:"name"`
	Cluster layout.ClusterID `json:"cluster"`
	Since   time.Time        `json:"since"`

	// Standalone is true if the node was the only member of its cluster, and its data directory was on the same
	// mount as the trace file. If such a trace file is found and the directory is empty, the data must have been
	// deleted. An unmounted drive cannot be the cause, because the trace file would then be gone too. No other
	// node has a copy of the data.
	Standalone bool `json:"standalone,omitempty"`

	// Vote says whether a mirror of the node can have the cluster's latest metadata. The mirror itself cannot tell,
	// because the cluster may have grown while its drive was missing. If Vote is "", LeaveTrace keeps the recorded value.
	Vote Vote `json:"vote,omitempty"`
	// Drive is the drive in the data directory. LeaveTrace sets it.
	Drive layout.DriveID `json:"drive,omitzero"`
}

// Vote says which nodes were voters of the registry. It is "" if that is unknown.
type Vote string

// The values of Vote.
const (
	VoteAlone  Vote = "alone"  // only this node
	VoteOthers Vote = "others" // at least one other node
)

// traceFile is the content of a trace file.
type traceFile struct {
	Trace
	// Added lists the drives that an operator added to the running node, and that are therefore not in its
	// settings. If the data directory is lost, only this list says where those drives are.
	Added []KnownDrive `json:"added_drives,omitempty"`
	// Dirs lists the directories of all drives outside the data directory, for commands that lack the node's settings.
	Dirs []string `json:"drive_dirs,omitempty"`
}

const traceSuffix = ".partstore"

// LeaveTrace writes up to two trace files for the data directory dir. The first is next to dir, so it survives if
// dir is emptied. If dir is below a mount point other than /, the second is next to that mount point, so it is
// visible even when the drive is not mounted.
//
// If there are two files, LeaveTrace reports only a failure to write the second. If the node lacks permission to
// create a trace file, an operator can create it in advance as an empty, writable file.
func LeaveTrace(dir string, trace Trace) error { return leaveTrace(dir, trace, mountPoint) }

func leaveTrace(dir string, trace Trace, mountOf func(dir string) (string, error)) error {
	id, err := read(dir) // a node without an identity has no drives
	if vfs.Inconclusive(err) {
		return err
	}
	trace.Drive = id.Drive
	t := traceFile{Trace: trace, Added: id.AddedDrives()}
	if err != nil {
		t.Added = addedDrives(dir)
	}
	if old, _, _ := nearestTrace(dir); t.Vote == "" && old.Node == t.Node && old.Cluster == t.Cluster {
		t.Vote = old.Vote
	}
	for _, k := range id.Drives {
		if k.Dir != "" && !k.Dead {
			t.Dirs = append(t.Dirs, absolute(k.Dir))
		}
	}
	dir, err = resolved(dir)
	if err != nil {
		return err
	}
	mount, err := mountOf(dir)
	if err != nil {
		return err
	}
	t.Standalone = t.Standalone && mount != dir && !isMountPoint(dir)
	err = writeTrace(traceOf(dir, dir), t)
	if mount == dir || mount == string(filepath.Separator) {
		return err
	}
	t.Standalone = false // Standalone requires the trace file to be on the same mount as dir, and the second file is not
	return writeTrace(traceOf(mount, dir), t)
}

// FindTrace returns the trace that LeaveTrace wrote for dir. It works whether or not the drive of dir is mounted.
func FindTrace(dir string) (t Trace, found bool, err error) {
	file, at, err := nearestTrace(dir)
	return file.Trace, at != "", err
}

// TracePath returns the file that FindTrace reads, or "" if there is none.
func TracePath(dir string) string {
	if _, at, _ := nearestTrace(dir); at != "" {
		return traceOf(at, vfs.Resolve(absolute(dir)))
	}
	return ""
}

// nearestTrace returns the content of the trace file closest to dir, and the directory that the file is next to.
// That directory is dir or one of its ancestors, or "" if there is no trace file.
func nearestTrace(dir string) (t traceFile, beside string, err error) {
	if dir, err = resolved(dir); err != nil {
		return t, "", err
	}
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		b, err := os.ReadFile(traceOf(at, dir))
		switch {
		case errors.Is(err, fs.ErrNotExist), err == nil && len(b) == 0:
			continue
		case err != nil:
			return t, "", err
		}
		// Ignore a decoding error. A file that a crash has truncated no longer identifies the node, but still
		// shows that dir held one.
		_ = json.Unmarshal(b, &t)
		return t, at, nil
	}
	return t, "", nil
}

// traceOf returns the path of a trace file for dir. The first argument is dir or one of its ancestors, and the file
// is placed next to that directory. For example, traceOf("/srv/drive", "/srv/drive/data") returns
// "/srv/drive-data.partstore".
func traceOf(at, dir string) string {
	below := strings.TrimPrefix(dir, at)
	return at + strings.ReplaceAll(below, string(filepath.Separator), "-") + traceSuffix
}

// IsTracePath reports whether path is one of the files in which LeaveTrace may keep the trace of dir.
func IsTracePath(path, dir string) bool {
	dir = vfs.Resolve(dir)
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		if traceOf(at, dir) == vfs.Resolve(path) {
			return true
		}
	}
	return false
}

func resolved(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	return vfs.Resolve(dir), nil
}

// writeTrace writes t to path, unless the file already matches t in everything but Since. It overwrites the file
// in place instead of renaming a temporary file, because the node may not be allowed to create files in that
// directory.
func writeTrace(path string, t traceFile) error {
	var old traceFile
	if b, err := os.ReadFile(path); err == nil && json.Unmarshal(b, &old) == nil &&
		old.Node == t.Node && old.Name == t.Name && old.Cluster == t.Cluster && old.Standalone == t.Standalone &&
		old.Vote == t.Vote && old.Drive == t.Drive && slices.Equal(old.Added, t.Added) && slices.Equal(old.Dirs, t.Dirs) {
		return nil
	}
	b, err := json.MarshalIndent(t, "", "  ")
	if err != nil {
		return err
	}
	return writeSynced(path, append(b, '\n'))
}

// writeSynced overwrites a file in place, without a temporary file.
func writeSynced(path string, b []byte) (err error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if _, err := f.Write(b); err != nil {
		return err
	}
	return f.Sync()
}

// mountPoint returns the topmost directory, among dir and its ancestors, that is on the same file system as dir.
func mountPoint(dir string) (string, error) {
	mine, err := vfs.Device(dir)
	for err == nil {
		up := filepath.Dir(dir)
		above, errUp := vfs.Device(up)
		if vfs.Inconclusive(errUp) {
			return dir, errUp
		}
		if up == dir || errUp != nil || above != mine {
			break
		}
		dir = up
	}
	return dir, err
}
