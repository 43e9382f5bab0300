package metadata

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// A mark records the progress that another server has reported: its applied index and its term. Marks detect a
// stale copy, a registry directory that was rolled back (see stalecopy.go).
//
// The server had stored the entries and the term on disk before it reported them. Neither value can decrease,
// because no leader removes committed entries and terms only grow. A server whose log or term is later found to be
// behind its mark has therefore lost data.
type mark struct {
	// the latest known generation of the node's copy of the registry; index and term belong to that generation
	generation Generation
	index      uint64
	term       uint64
}

func (m *mark) code(c *codec.Coder) {
	c.Uint32((*uint32)(&m.generation))
	c.Uint(&m.index)
	c.Uint(&m.term)
}

// marks holds this node's marks of other servers. They are saved in the file "marks", which consists of one
// 512-byte sector (see disk.Sector):
//
//	offset  size  field
//	0       4     magic "PSRN"
//	4       1     version, 1
//	5       16    cluster
//	21      1     number of marks
//	22      36    each: node (16), generation (4), index (8), term (8)
//
// Numbers are little-endian. A missing or damaged file is treated as empty. It is harmless if the file is out of
// date, because an old mark is still a valid lower bound.
type marks struct {
	cluster layout.ClusterID
	path    string
	fs      vfs.FS
	file    *disk.Sector // nil until the file exists; used only by save and close

	mu      sync.Mutex
	of      map[layout.NodeID]mark
	unsaved bool
}

const (
	marksName    = "marks"
	marksMagic   = "PSRN"
	marksVersion = 1
	marksAt      = 22
	markSize     = 36
	maxMarks     = (disk.SectorPayload - marksAt) / markSize
)

func openMarks(fs vfs.FS, dir string, cluster layout.ClusterID) (*marks, error) {
	m := &marks{cluster: cluster, path: filepath.Join(dir, marksName), fs: fs, of: map[layout.NodeID]mark{}}
	if _, err := fs.Stat(m.path); errors.Is(err, os.ErrNotExist) {
		return m, nil
	}
	file, err := disk.OpenSector(fs, m.path, marksName)
	if err != nil {
		return nil, err
	}
	m.file = file
	b, err := file.Read()
	if err != nil && !errors.Is(err, ErrDamaged) {
		return nil, errors.Join(err, file.Close())
	}
	if err == nil {
		m.of = decodeMarks(b, cluster)
	}
	return m, nil
}

// decodeMarks decodes the file. It returns an empty map if b is malformed or belongs to another cluster.
func decodeMarks(b []byte, cluster layout.ClusterID) map[layout.NodeID]mark {
	of := map[layout.NodeID]mark{}
	if disk.CheckKind(b, marksMagic, marksVersion) != nil || len(b) < marksAt || layout.ClusterID(b[5:21]) != cluster {
		return of
	}
	for i, rest := 0, b[marksAt:]; i < int(b[21]) && len(rest) >= markSize; i, rest = i+1, rest[markSize:] {
		of[layout.NodeID(rest[:16])] = mark{
			generation: Generation(binary.LittleEndian.Uint32(rest[16:])),
			index:      binary.LittleEndian.Uint64(rest[20:]),
			term:       binary.LittleEndian.Uint64(rest[28:]),
		}
	}
	return of
}

func encodeMarks(of map[layout.NodeID]mark, cluster layout.ClusterID) []byte {
	b := append([]byte(marksMagic), marksVersion)
	b = append(append(b, cluster[:]...), byte(len(of)))
	for node, m := range of {
		b = append(b, node[:]...)
		b = binary.LittleEndian.AppendUint32(b, uint32(m.generation))
		b = binary.LittleEndian.AppendUint64(b, m.index)
		b = binary.LittleEndian.AppendUint64(b, m.term)
	}
	return b
}

// note records the progress that a server has reported.
func (m *marks) note(s codec.Server, index, term uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	was := m.of[s.Node]
	if s.Generation < was.generation {
		return
	}
	now := mark{s.Generation, index, term}
	if s.Generation == was.generation {
		now.index, now.term = max(index, was.index), max(term, was.term)
	}
	m.unsaved = m.unsaved || now != was
	m.of[s.Node] = now
}

func (m *marks) get(node layout.NodeID) mark {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.of[node]
}

// save writes the marks durably if they have changed. If they do not all fit into the sector, it drops marks of
// nodes that are not in voters.
func (m *marks) save(voters []codec.Server) error {
	m.mu.Lock()
	for node := range m.of {
		if len(m.of) > maxMarks && !slices.ContainsFunc(voters, func(s codec.Server) bool { return s.Node == node }) {
			delete(m.of, node)
		}
	}
	b, unsaved := encodeMarks(m.of, m.cluster), m.unsaved
	m.unsaved = false
	m.mu.Unlock()
	if !unsaved || len(b) > disk.SectorPayload {
		return nil
	}
	if m.file != nil {
		return m.file.Write(b, true)
	}
	err := disk.CreateSector(m.fs, m.path, b)
	if err == nil {
		m.file, err = disk.OpenSector(m.fs, m.path, marksName)
	}
	return err
}

func (m *marks) close() error {
	if m.file == nil {
		return nil
	}
	return m.file.Close()
}

// keepMarks periodically asks the other voters for their progress and saves it.
func (r *Raft) keepMarks() {
	r.every(r.cfg.MarksInterval, func() {
		voters, _ := r.otherVoters()
		fanout.Each(voters, func(_ int, v codec.Server) { _, _ = r.termRounds(v).join(r.ctx) }) // each response is recorded as a mark by askTerm, in termrequests.go
		r.saveMarks(voters)
	})
}

// saveMarks saves the marks, unless the registry is out of service. The files of such a registry must not be
// modified.
func (r *Raft) saveMarks(voters []codec.Server) {
	if r.failure() != nil {
		return
	}
	if err := r.marks.save(voters); err != nil {
		r.log.Warn("cannot save the log positions of the other voters", "err", fmt.Errorf("%s: %w", marksName, err))
	}
}

// markOf returns the mark of a node. If the node's generation in the Raft configuration is higher than the one in
// the mark, the mark describes a copy that the node has discarded. markOf then returns a mark with the higher
// generation, and with index and term 0.
func (r *Raft) markOf(node layout.NodeID) mark {
	m := r.marks.get(node)
	for _, s := range r.latestServers() {
		if s := codec.ServerOf(s.ID); s.Node == node && s.Generation > m.generation {
			m = mark{generation: s.Generation}
		}
	}
	return m
}
