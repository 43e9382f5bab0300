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

// Trace says that a data directory was of a node of a cluster. It is kept outside
// the directory and outside its drive: an empty directory may be new, and may be
// where the drive would be mounted.
type Trace struct {
	Node    layout.NodeID    `json:"node"`
	Name    string           `json:"name"`
	Cluster layout.ClusterID `json:"cluster"`
	Since   time.Time        `json:"since"`

	// Standalone says that the node was the only one of its cluster, and that its directory was
	// on the same mount as this trace. If the directory is empty, no drive or node has its data.
	Standalone bool `json:"standalone,omitempty"`
}

// traceFile is a Trace as it is stored.
type traceFile struct {
	Trace
	// Added are the node's drives that its settings do not list. A recovery needs them to find its data.
	Added []KnownStore `json:"added_drives,omitempty"`
}

const traceSuffix = ".partstore"

// LeaveTrace keeps a trace of the node whose directory dir is: beside dir, for one
// that is emptied, and beside the mount point of its drive, for one that is not
// mounted. It returns an error if the latter, or the only one, cannot be written.
// A file made for it beforehand will do where the node may make none.
func LeaveTrace(dir string, trace Trace) error {
	t := traceFile{trace, addedStores(dir)}
	dir, err := resolved(dir)
	if err != nil {
		return err
	}
	mount, err := mountPoint(dir)
	if err != nil {
		return err
	}
	t.Standalone = t.Standalone && mount != dir && !isMountPoint(dir)
	err = writeTrace(traceOf(dir, dir), t)
	if mount == dir || mount == string(filepath.Separator) {
		return err
	}
	t.Standalone = false // this one is read when the drive is missing
	return writeTrace(traceOf(mount, dir), t)
}

// FindTrace returns the trace that LeaveTrace left, with the drive or without it.
func FindTrace(dir string) (t Trace, found bool, err error) {
	file, at, err := nearestTrace(dir)
	return file.Trace, at != "", err
}

// nearestTrace also returns the directory that the trace is beside, or "" if there is no trace.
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
		// One that a crash cut short is a trace as well; it only cannot say whose.
		_ = json.Unmarshal(b, &t)
		return t, at, nil
	}
	return t, "", nil
}

// traceOf is the path of the trace of dir beside one of the directories above it,
// or beside itself: /srv/drive-data.partstore for /srv/drive/data.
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

// writeTrace writes in place: the directory may not be the node's.
func writeTrace(path string, t traceFile) error {
	var old traceFile
	if b, err := os.ReadFile(path); err == nil && json.Unmarshal(b, &old) == nil &&
		old.Node == t.Node && old.Name == t.Name && old.Cluster == t.Cluster && old.Standalone == t.Standalone && slices.Equal(old.Added, t.Added) {
		return nil
	}
	b, err := json.MarshalIndent(t, "", "  ")
	if err != nil {
		return err
	}
	return writeSynced(path, append(b, '\n'))
}

// mountPoint is the highest directory on the file system of dir.
func mountPoint(dir string) (string, error) {
	mine, err := vfs.Device(dir)
	for err == nil {
		up := filepath.Dir(dir)
		above, errUp := vfs.Device(up)
		if up == dir || errUp != nil || above != mine {
			break
		}
		dir = up
	}
	return dir, err
}
