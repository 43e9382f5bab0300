package nextboot

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/vfs"
)

// mount is a line of /proc/self/mountinfo.
type mount struct {
	id, parent   int
	device       string // MAJOR:MINOR
	root         string // the directory of the file system that appears at point
	point        string
	kind, source string
	options      []string // of this mount
	superOptions []string // of the file system
}

// readOnlyView reports whether the mount is read-only although its file system is writable.
func (m mount) readOnlyView() bool {
	return slices.Contains(m.options, "ro") && slices.Contains(m.superOptions, "rw")
}

// repeats reports whether m shows what its parent has there anyway. A sandbox consists of such mounts.
func (m mount) repeats(parent mount) bool {
	return m.device == parent.device && m.root == path.Join(parent.root, strings.TrimPrefix(m.point, parent.point))
}

type mountTable []mount

// MountPoints returns the mount points in the text of /proc/self/mountinfo, except those that a sandbox has made. ReadWritePaths=
// binds a directory to itself, so the mount point of a missing drive would look mounted.
func MountPoints(mountinfo string) (points []string) {
	table := parseMounts(mountinfo)
	readOnly := map[int]mount{}
	for _, m := range table {
		if m.readOnlyView() {
			readOnly[m.id] = m
		}
	}
	for _, m := range table {
		if parent, found := readOnly[m.parent]; !found || !m.repeats(parent) {
			points = append(points, m.point)
		}
	}
	return points
}

// FileSystem describes a mount.
type FileSystem struct {
	Point, Type, Source string
	Options             []string // of the mount and of the file system
}

// FileSystemOf returns the mount that has dir, given the text of /proc/self/mountinfo, or zero. The path must be
// absolute, and without symbolic links.
func FileSystemOf(mountinfo, dir string) FileSystem {
	m := parseMounts(mountinfo).top(dir)
	return FileSystem{m.point, m.kind, m.source, slices.Concat(m.options, m.superOptions)}
}

func (m machine) mounts() mountTable { return parseMounts(m.text("/proc/self/mountinfo")) }

func parseMounts(mountinfo string) (table mountTable) {
	for _, m := range vfs.ParseMounts(mountinfo) {
		table = append(table, mount{
			id: m.ID, parent: m.Parent, device: fmt.Sprintf("%d:%d", m.Major, m.Minor), root: m.Root, point: m.Mountpoint,
			kind: m.FSType, source: m.Source, options: strings.Split(m.Options, ","), superOptions: strings.Split(m.VFSOptions, ","),
		})
	}
	return table
}

// chain returns the mounts that a lookup of dir crosses. The table also lists mounts that others cover, in any order.
func (t mountTable) chain(dir string) (chain []mount) {
	above := slices.DeleteFunc(slices.Clone(t), func(m mount) bool { return !vfs.Within(dir, m.point) })
	slices.SortStableFunc(above, func(a, b mount) int { return len(a.point) - len(b.point) })
	for next := 0; next >= 0 && len(above) > 0; {
		current := above[next]
		chain = append(chain, current)
		above = slices.Delete(above, next, next+1)
		next = slices.IndexFunc(above, func(m mount) bool { return m.parent == current.id })
	}
	return chain
}

// top returns the mount whose options apply to dir.
func (t mountTable) top(dir string) mount {
	if chain := t.chain(dir); len(chain) > 0 {
		return chain[len(chain)-1]
	}
	return mount{}
}

// holder returns the mount that provides the files in dir, and its parent.
func (t mountTable) holder(dir string) (holder, parent mount) {
	chain := t.chain(dir)
	for i := len(chain) - 1; i > 0; i-- {
		if !chain[i].repeats(chain[i-1]) {
			return chain[i], chain[i-1]
		}
	}
	return mount{point: "/"}, mount{}
}

// bindSource returns the directory of which m is a bind mount, or "".
func (t mountTable) bindSource(m mount) string {
	for _, other := range t {
		if other.device == m.device && other.root != m.root && vfs.Within(m.root, other.root) {
			return path.Join(other.point, strings.TrimPrefix(m.root, other.root))
		}
	}
	return ""
}
