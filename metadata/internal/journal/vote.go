package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// vote is the content of the file "vote": the server's current Raft term and its last vote. The file is a
// disk.Sector, a single checksummed sector that is overwritten in place. A write needs no new disk space, so a
// server can vote even if its disk is full. The file also identifies its server by node ID and generation. The
// generation is a number that increases whenever the node discards its Raft state.
//
//	offset  size  field
//	0       4     magic "PSRV"
//	4       1     version, 1
//	5       16    cluster ID
//	21      16    node ID
//	37      4     generation
//	41      8     sequence number, incremented by each write
//	49      8     current term
//	57      8     term of the last vote
//	65      1     size of the candidate's server ID
//	66      ...   the candidate's server ID, then zeros
//
// Numbers are little-endian. A missing or corrupt file is reported as disk.ErrDamaged. It is never treated as term
// 0, because a server that has forgotten its vote could vote twice in one term.
type vote struct {
	owner     codec.Owner
	sequence  uint64
	term      uint64
	votedTerm uint64
	candidate string
}

const (
	voteMagic     = "PSRV"
	voteVersion   = 1
	candidateAt   = 66
	candidateSize = 128 // the maximum size of a candidate's server ID
)

func (v vote) encode() []byte {
	b := append([]byte(voteMagic), voteVersion)
	b = append(b, v.owner.Cluster[:]...)
	b = append(b, v.owner.Server.Node[:]...)
	b = binary.LittleEndian.AppendUint32(b, uint32(v.owner.Server.Generation))
	for _, n := range []uint64{v.sequence, v.term, v.votedTerm} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return append(append(b, byte(len(v.candidate))), v.candidate...)
}

func decodeVote(b []byte) (v vote, err error) {
	if err := disk.CheckKind(b, voteMagic, voteVersion); err != nil {
		return v, err
	}
	if len(b) < candidateAt || int(b[candidateAt-1]) > min(candidateSize, len(b)-candidateAt) {
		return v, fmt.Errorf("%w: vote of %d bytes", codec.ErrMalformed, len(b))
	}
	copy(v.owner.Cluster[:], b[5:])
	copy(v.owner.Server.Node[:], b[21:])
	v.owner.Server.Generation = codec.Generation(binary.LittleEndian.Uint32(b[37:]))
	v.sequence = binary.LittleEndian.Uint64(b[41:])
	v.term = binary.LittleEndian.Uint64(b[49:])
	v.votedTerm = binary.LittleEndian.Uint64(b[57:])
	v.candidate = string(b[candidateAt:][:b[candidateAt-1]])
	return v, nil
}

// Votes implements raft.StableStore. Each change is synced to the vote file before the call returns. The sequence
// number of that write is then recorded in a separate file, the witness (see witness.go). If the vote file later
// reverts to an older state, the witness reveals that.
type Votes struct {
	file    *disk.Sector
	witness *witness
	fail    func(error)

	termMu  chanMutex // held while the term changes, and by InTerm to prevent such a change
	writeMu chanMutex // serializes changes
	mu      sync.Mutex
	vote    vote  // guarded by mu; writers also hold writeMu
	broken  error // the error that blocks further changes; guarded by writeMu
	mirror  *mirror
}

var _ raft.StableStore = (*Votes)(nil)

// The keys that Raft uses. Any other key causes an error, so that a value which a future version of the library
// stores is not silently dropped.
const (
	keyTerm      = "CurrentTerm"
	keyVotedTerm = "LastVoteTerm"
	keyCandidate = "LastVoteCand"
)

// openVote reads the vote file. It reports damage if the file's sequence number is lower than the number that the
// witness has recorded.
func openVote(file *disk.Sector, w *witness, fail func(error)) (*Votes, error) {
	b, err := file.Read()
	if err != nil {
		return nil, err
	}
	v, err := decodeVote(b)
	switch seen := w.current(); {
	case errors.Is(err, codec.ErrMalformed):
		return nil, disk.Damaged("vote", err)
	case err != nil:
		return nil, err
	case v.sequence < seen.vote:
		return nil, disk.Damagef("vote", "found write %d, but write %d was made earlier", v.sequence, seen.vote)
	case v.votedTerm > v.term:
		return nil, disk.Damagef("vote", "voted in term %d, in term %d", v.votedTerm, v.term)
	}
	return &Votes{file: file, witness: w, fail: fail, termMu: newChanMutex(), writeMu: newChanMutex(), vote: v}, nil
}

// Set implements raft.StableStore.
func (s *Votes) Set(key, value []byte) error {
	if string(key) != keyCandidate || len(value) > candidateSize {
		return fmt.Errorf("stable record %q of %d bytes", key, len(value))
	}
	return s.change(func(v *vote) { v.candidate = string(value) })
}

// SetUint64 implements raft.StableStore. Raft panics if it cannot save its term. To keep the process alive,
// SetUint64 ends the calling goroutine in that case instead of returning the error. The failure has already been
// reported to Config.Fail, which takes this server out of service.
func (s *Votes) SetUint64(key []byte, value uint64) (err error) {
	switch string(key) {
	case keyTerm:
		if value == s.current().term {
			// Raft may store the unchanged term while it handles a heartbeat inside InTerm. InTerm holds termMu,
			// so locking termMu here would deadlock.
			return nil
		}
		s.termMu.lock()
		err = s.change(func(v *vote) { v.term = value })
		s.termMu.unlock()
		if err != nil {
			runtime.Goexit() // runs the deferred calls of Raft's goroutine, so that Raft's Shutdown can still finish
		}
	case keyVotedTerm:
		err = s.change(func(v *vote) { v.votedTerm = value })
	default:
		err = fmt.Errorf("stable record %q", key)
	}
	return err
}

// InTerm calls `do` if the stored term equals the given term, and reports whether it made the call. The term
// cannot change while `do` runs.
func (s *Votes) InTerm(term uint64, do func()) bool {
	s.termMu.lock()
	defer s.termMu.unlock()
	if s.current().term != term {
		return false
	}
	do()
	return true
}

// change calls its argument to modify a copy of the vote, and durably writes the result to the vote file. If a
// mirror (a second copy of the Raft state on another drive) is attached, change writes the vote there too.
func (s *Votes) change(change func(*vote)) error {
	s.writeMu.lock()
	defer s.writeMu.unlock()
	if s.broken != nil {
		return s.broken
	}
	next := s.current()
	next.sequence++
	change(&next)
	err := s.mirror.writeBoth(func(to *Journal) error { return to.Votes.adopt(next) }, func() error { return s.file.Write(next.encode(), true) })
	if err == nil {
		s.mu.Lock()
		s.vote = next
		s.mu.Unlock()
		err = s.witness.voted(next.sequence)
	}
	if err != nil {
		// The file may now hold either the old or the new vote. Refuse all further changes, so that this server
		// cannot grant a vote or accept a term that conflicts with what the file holds.
		s.broken = err
		s.fail(err)
	}
	return err
}

// Term returns the stored term.
func (s *Votes) Term() uint64 { return s.current().term }

// current returns the vote that was last written to disk.
func (s *Votes) current() vote {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.vote
}

// Get implements raft.StableStore.
func (s *Votes) Get(key []byte) ([]byte, error) {
	if string(key) != keyCandidate {
		return nil, fmt.Errorf("stable record %q", key)
	}
	if candidate := s.current().candidate; candidate != "" {
		return []byte(candidate), nil
	}
	return nil, nil
}

// GetUint64 implements raft.StableStore.
func (s *Votes) GetUint64(key []byte) (uint64, error) {
	switch now := s.current(); string(key) {
	case keyTerm:
		return now.term, nil
	case keyVotedTerm:
		return now.votedTerm, nil
	}
	return 0, fmt.Errorf("stable record %q", key)
}
