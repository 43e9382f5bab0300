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
	"github.com/partstore/partstore/node/internal/probe"
)

// Each node reports its host and the volumes of its directories with its status. The node that is asked
// compares them; see admin.SharingOf. Nothing is stored, because the names change when a host restarts.

// Hardware is what a node runs on. Releases before 0.5 report the zero value.
type Hardware struct {
	Host   string            `json:"host"`
	Data   admin.DriveVolume `json:"data"`
	Drives []storeVolume     `json:"drives"`
}

type storeVolume struct {
	ID layout.StoreID `json:"id"`
	admin.DriveVolume
}

// hostID is a short name for the running kernel, or "" if it has none.
var hostID = sync.OnceValue(func() string {
	id := vfs.BootID()
	if id == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(id))
	return hex.EncodeToString(sum[:8])
})

// volumeAge is how long the volume of a directory is remembered.
const volumeAge = time.Minute

// volumeProbe finds the volume of one directory, without blocking on a drive that hangs.
type volumeProbe struct {
	probe   probe.Probe[vfs.Volume]
	mu      sync.Mutex
	last    vfs.Volume
	expires time.Time
}

// get returns the zero value if it is not known. Its names begin with host.
func (p *volumeProbe) get(host, dir string) admin.DriveVolume {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !time.Now().Before(p.expires) {
		v, err := p.probe.Start(func() (vfs.Volume, error) { return vfs.VolumeOf(dir) }).Result()
		if err == nil {
			p.expires = time.Now().Add(volumeAge)
		}
		if !errors.Is(err, probe.ErrPending) || v != (vfs.Volume{}) {
			p.last = v
		}
	}
	if p.last == (vfs.Volume{}) {
		return admin.DriveVolume{}
	}
	return admin.DriveVolume{FileSystem: host + "/" + p.last.FileSystem, Space: host + "/" + p.last.Space, Disk: host + "/" + p.last.Disk}
}

// forget is for a drive that is missing, because it may come back as another device.
func (p *volumeProbe) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last, p.expires = vfs.Volume{}, time.Time{}
}

// Hardware returns the node's host and the volume of its data directory.
func (ds *Set) Hardware() Hardware { return ds.hardware(nil) }

// Hardware is like Set.Hardware, but includes the volumes of the open drives.
func (dm *Manager) Hardware() Hardware { return dm.hardware(dm.List()) }

func (ds *Set) hardware(drives []*Drive) Hardware {
	if ds.cfg.IgnoreSharedHardware {
		return Hardware{}
	}
	h := Hardware{Host: cmp.Or(hostID(), ds.cfg.Self.String())}
	h.Data = ds.dataVolume.get(h.Host, ds.cfg.DataDir)
	for _, s := range drives {
		if s.absentFor() == 0 { // else the directory is on the file system below its mount point
			h.Drives = append(h.Drives, storeVolume{s.ID(), s.probes.volume.get(h.Host, s.Dir)})
		}
	}
	return h
}
