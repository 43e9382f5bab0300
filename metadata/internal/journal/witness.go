package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// witness manages the file "witness", which records how far the Raft log and the vote file (the server's term and
// vote) have advanced. If the log or the vote file reverts to an older state, its own checksums are still valid.
// Only a record in a separate file can show that acknowledged writes were lost. The witness file is a disk.Sector,
// a single checksummed sector that is overwritten in place:
//
//	offset  size  field
//	0       4     magic "PSRW"
//	4       1     version, 1
//	5       8     index of the log's last entry, or 0 if the log is empty
//	13      8     term of that entry
//	21      4     checksum of that entry
//	25      8     highest index ever removed from the log's front; a snapshot must cover it
//	33      8     sequence number of the last write to the vote file
//	41      8     index of the last applied entry, or 0 if unknown
//	49      8     term of that entry
//
// Numbers are little-endian. Earlier releases write zeros in the last two fields.
//
// The witness never records an entry that an intact log lacks, even after a power loss. For an append, the witness
// is written only after the entries are durable. That write is not synced, so the witness may lag behind the log.
// For a removal, the witness is written and synced before the entries are removed. Updates of the applied index
// are not synced, so that index is only a lower bound.
type witness struct {
	file *disk.Sector

	writeMu chanMutex // serializes writes to file
	mu      sync.Mutex
	seen    witnessState // guarded by mu; writers also hold writeMu
}

// witnessState is the decoded content of the witness file.
type witnessState struct {
	last    uint64
	term    uint64
	sum     uint32
	removed uint64
	vote    uint64

	applied     uint64
	appliedTerm uint64
}

const (
	witnessMagic   = "PSRW"
	witnessVersion = 1
	witnessSize    = 57
)

func (s witnessState) encode() []byte {
	b := append(make([]byte, 0, witnessSize), witnessMagic...)
	b = append(b, witnessVersion)
	b = binary.LittleEndian.AppendUint64(b, s.last)
	b = binary.LittleEndian.AppendUint64(b, s.term)
	b = binary.LittleEndian.AppendUint32(b, s.sum)
	b = binary.LittleEndian.AppendUint64(b, s.removed)
	b = binary.LittleEndian.AppendUint64(b, s.vote)
	b = binary.LittleEndian.AppendUint64(b, s.applied)
	return binary.LittleEndian.AppendUint64(b, s.appliedTerm)
}

func decodeWitness(b []byte) (s witnessState, err error) {
	if err := disk.CheckKind(b, witnessMagic, witnessVersion); err != nil {
		return s, err
	}
	if len(b) < witnessSize {
		return s, fmt.Errorf("%w: witness of %d bytes", codec.ErrMalformed, len(b))
	}
	s.last = binary.LittleEndian.Uint64(b[5:])
	s.term = binary.LittleEndian.Uint64(b[13:])
	s.sum = binary.LittleEndian.Uint32(b[21:])
	s.removed = binary.LittleEndian.Uint64(b[25:])
	s.vote = binary.LittleEndian.Uint64(b[33:])
	s.applied = binary.LittleEndian.Uint64(b[41:])
	s.appliedTerm = binary.LittleEndian.Uint64(b[49:])
	return s, nil
}

func openWitness(file *disk.Sector) (*witness, error) {
	b, err := file.Read()
	if err != nil {
		return nil, err
	}
	w := &witness{file: file, writeMu: newChanMutex()}
	w.seen, err = decodeWitness(b)
	if errors.Is(err, codec.ErrMalformed) {
		err = disk.Damaged("witness", err)
	}
	return w, err
}

// change calls its second argument to modify a copy of the witness's state, and writes the result. It syncs the
// file only if sync is true.
func (w *witness) change(sync bool, change func(*witnessState)) error {
	w.writeMu.lock()
	defer w.writeMu.unlock()
	next := w.current()
	change(&next)
	if err := w.file.Write(next.encode(), sync); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen = next
	return nil
}

// appended records the log's new last entry, which must already be durable.
func (w *witness) appended(last, term uint64, sum uint32) error {
	return w.change(false, func(s *witnessState) { s.last, s.term, s.sum = last, term, sum })
}

// voted records the sequence number of a write to the vote file, which must already be durable.
func (w *witness) voted(sequence uint64) error {
	return w.change(false, func(s *witnessState) { s.vote = sequence })
}

// current returns the state that was last written.
func (w *witness) current() witnessState {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.seen
}
