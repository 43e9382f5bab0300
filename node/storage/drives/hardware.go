package drives

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
)

// This file identifies the host, file systems and disks that a node uses, so that operators can be warned about
// nodes or drives that would fail together. Each node includes these identifiers in its status. The node that
// serves an admin request compares the identifiers of all nodes; see admin.SharingOf. The identifiers are never
// written to disk, because they change when a host restarts.

// Hardware identifies a node's host, and the volumes of its data directory and drives. A volume is the file system
// and disk that hold a directory. Releases before 0.5 report the zero value.
type Hardware struct {
	Host   string            `json:"host"`
	Data   admin.DriveVolume `json:"data"`
	Drives []driveVolume     `json:"drives"`

	Known []KnownDrive `json:"known,omitempty"` // releases before 0.6 omit it
}

type driveVolume struct {
	ID layout.DriveID `json:"id"`
	admin.DriveVolume
}

// hostID returns a short hash of the kernel's boot ID, which is the same for all nodes on one host. It returns ""
// if the system has no boot ID.
var hostID = sync.OnceValue(func() string {
	id := vfs.BootID()
	if id == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(id))
	return hex.EncodeToString(sum[:8])
})

// volumeAge is how long a volumeProbe caches its result.
const volumeAge = time.Minute

// volumeProbe looks up and caches the volume of one directory. It waits only briefly for a drive that hangs.
type volumeProbe struct {
	probe   vfs.Probe[vfs.Volume]
	mu      sync.Mutex
	last    vfs.Volume
	expires time.Time
}

// get returns the volume of dir, or the zero value if the volume is unknown. Each identifier in the result is
// prefixed with host, so that identifiers from different hosts never match.
func (p *volumeProbe) get(host, dir string) admin.DriveVolume {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !time.Now().Before(p.expires) {
		v, err := p.probe.Start(func() (vfs.Volume, error) { return vfs.VolumeOf(dir) }).Result()
		if err == nil {
			p.expires = time.Now().Add(volumeAge)
		}
		if !errors.Is(err, vfs.ErrPending) || v != (vfs.Volume{}) {
			p.last = v
		}
	}
	if p.last == (vfs.Volume{}) {
		return admin.DriveVolume{}
	}
	return admin.DriveVolume{FileSystem: host + "/" + p.last.FileSystem, Space: host + "/" + p.last.Space, Disk: host + "/" + p.last.Disk}
}

// forget clears the cache. It is called when a drive is missing, because the drive may return as a different
// device.
func (p *volumeProbe) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last, p.expires = vfs.Volume{}, time.Time{}
}

// Hardware returns the node's host and the volume of its data directory.
func (ds *Set) Hardware() Hardware { return ds.hardware(nil) }

// Hardware is like Set.Hardware, but includes the volumes of the open drives, and all known drives.
func (dm *Manager) Hardware() Hardware {
	h := dm.hardware(dm.List())
	h.Known = dm.inventory()
	return h
}

func (ds *Set) hardware(drives []*Drive) Hardware {
	if ds.cfg.IgnoreSharedHardware {
		return Hardware{}
	}
	h := Hardware{Host: cmp.Or(hostID(), ds.cfg.Self.String())}
	h.Data = ds.dataVolume.get(h.Host, ds.cfg.DataDir)
	for _, d := range drives {
		// Skip a missing drive. If it is unmounted, a lookup would find the file system that contains its mount
		// point.
		if d.absentFor() == 0 {
			h.Drives = append(h.Drives, driveVolume{d.ID(), d.probes.volume.get(h.Host, d.Dir)})
		}
	}
	return h
}
