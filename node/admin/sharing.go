package admin

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/words"
)

// DriveVolume names what a directory is stored on. Compare the names with those of other drives, on any
// node; they change when the host restarts.
type DriveVolume struct {
	FileSystem string `json:"file_system"`
	Space      string `json:"space"` // the same for directories that use the same free space
	Disk       string `json:"disk"`  // the same for directories that fail together
}

// Sharing lists the drives and the nodes that fail together.
type Sharing struct {
	Disks []SharedDisk `json:"disks,omitempty"`
	Hosts [][]NodeRef  `json:"hosts,omitempty"` // the nodes of each host that has several
}

// SharedDisk is a disk that holds several drives.
type SharedDisk struct {
	Drives        []StoreRef `json:"drives"`
	OneFileSystem bool       `json:"one_file_system"`
}

// SharingOf returns nil if nothing that is in use is known to be shared.
func SharingOf(nodes []Node) *Sharing {
	type drive struct {
		StoreRef
		DriveVolume
	}
	var drives []drive
	for _, n := range nodes {
		for _, s := range n.Stores {
			if !s.Retired() && !n.IsFormer() {
				drives = append(drives, drive{StoreRef{ID: s.ID, Node: n.Ref(), Dir: s.Dir}, s.Volume})
			}
		}
	}
	var sharing Sharing
	for _, same := range WithSameKey(drives, func(d drive) string { return d.Disk }) {
		disk := SharedDisk{OneFileSystem: true}
		for _, d := range same {
			disk.Drives, disk.OneFileSystem = append(disk.Drives, d.StoreRef), disk.OneFileSystem && d.FileSystem == same[0].FileSystem
		}
		slices.SortFunc(disk.Drives, func(a, b StoreRef) int {
			return cmp.Or(cmp.Compare(a.Node.Name, b.Node.Name), cmp.Compare(a.Dir, b.Dir))
		})
		sharing.Disks = append(sharing.Disks, disk)
	}
	for _, same := range WithSameKey(nodes, HostInUse) {
		var refs []NodeRef
		for _, n := range same {
			refs = append(refs, n.Ref())
		}
		sharing.Hosts = append(sharing.Hosts, refs)
	}
	if len(sharing.Disks)+len(sharing.Hosts) == 0 {
		return nil
	}
	return &sharing
}

// HostInUse returns a node's host, or "" if the node is retired or a former identity.
func HostInUse(n Node) string { return when(!n.Retired() && !n.IsFormer(), n.Host) }

// WithSameKey returns the sets of two or more items that have the same key, other than "".
func WithSameKey[T any](items []T, key func(T) string) (sets [][]T) {
	at := map[string]int{}
	for _, item := range items {
		k := key(item)
		if i, found := at[k]; found {
			sets[i] = append(sets[i], item)
		} else if k != "" {
			at[k], sets = len(sets), append(sets, []T{item})
		}
	}
	return slices.DeleteFunc(sets, func(set []T) bool { return len(set) < 2 })
}

// maxListed bounds how many drives, and how many disks or hosts, a message names.
const maxListed = 8

// String names the drives, as NODE:DIRECTORY.
func (d SharedDisk) String() string {
	var drives []string
	for _, s := range d.Drives {
		drives = append(drives, s.Node.Name+":"+cmp.Or(s.Dir, s.ID.String()))
	}
	return fmt.Sprintf("%d drives are on one %s: %s", len(drives), cmp.Or(when(d.OneFileSystem, "file system"), "disk"), words.First(drives, maxListed, ", "))
}

// DescribeDisks names the drives that share a disk. It returns "" if there are none, or s is nil.
func (s *Sharing) DescribeDisks() string {
	if s == nil {
		return ""
	}
	var all []string
	for _, d := range s.Disks {
		all = append(all, d.String())
	}
	return words.First(all, maxListed, "; ")
}

// DescribeHosts names the nodes that share a host. It returns "" if there are none, or s is nil.
func (s *Sharing) DescribeHosts() string {
	if s == nil {
		return ""
	}
	var all []string
	for _, nodes := range s.Hosts {
		all = append(all, fmt.Sprintf("%d nodes run on one host: %s", len(nodes), names(nodes)))
	}
	return words.First(all, maxListed, "; ")
}

// CountSpaceOnce corrects the sums of Add for the drives that share their space.
func (c *StoreCounts) CountSpaceOnce(nodes []Node) {
	c.CapacityBytes, c.FreeBytes = RawSpace(nodes, func(s Store) bool { return !s.Retired() })
}

// RawSpace adds up the size of some drives, and the free space of those that are up. Shared space counts once.
func RawSpace(nodes []Node, counts func(Store) bool) (capacity, free int64) {
	type amounts struct{ capacity, free int64 }
	spaces := map[string]amounts{}
	for _, n := range nodes {
		for _, s := range n.Stores {
			if !counts(s) {
				continue
			}
			before, now := spaces[s.Volume.Space], amounts{capacity: s.CapacityBytes}
			if s.State == StoreUp {
				now.free = s.FreeBytes
			}
			if before.free > 0 && now.free <= 0 {
				continue // its size may be an old one
			}
			now.free = max(now.free, 0)
			capacity, free = capacity+now.capacity-before.capacity, free+now.free-before.free
			if s.Volume.Space != "" {
				spaces[s.Volume.Space] = now
			}
		}
	}
	return capacity, free
}
