package gossip

import (
	"crypto/sha256"
	"fmt"
	"math"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// Each node gossips an announcement about itself (the type Member), which lists its drives and their states. The
// announcement has space for at most MaxDrives full drive IDs. A node with more drives uses the compact form,
// which has a three-byte entry for each drive: a 22-bit tag, which is a hash of the drive's ID, and two bits of
// state. The receiver gets the full IDs from the registry (the replicated metadata store), and hashes each ID to
// find the drive's entry.
//
// A drive in the state DriveMissing gets no entry. The sender picks the seed of the hash so that no two of its
// drives share a tag. Missing drives need distinct tags too: the receiver also looks them up, and must not find
// the entry of another drive. The encoding does not depend on the registry's contents, so it also works while the
// sender's or the receiver's copy of the registry is out of date.

// MaxCompactDrives is the maximum number of drives that a member can announce. Before cluster version 7, a member
// must announce at most MaxDrives drives, because earlier releases ignore a node that uses the compact form.
const MaxCompactDrives = 64

const (
	compactHead      = 2 // one byte each for the seed and the number of entries
	compactEntrySize = 3
	stateMask        = 0b11 // the bits of an entry's last byte that hold the state
)

type compactEntry [compactEntrySize]byte

// tagOf returns the drive's tag, in the form of an entry whose state bits are zero.
func tagOf(seed byte, id layout.DriveID) compactEntry {
	sum := sha256.Sum256(append([]byte{seed}, id[:]...))
	return compactEntry{sum[0], sum[1], sum[2] &^ stateMask}
}

// encodeCompact returns the compact form of stores: the seed, the number of entries, and an entry for each drive
// that is not missing.
func encodeCompact(drives []DriveInfo) ([]byte, error) {
	seed, found := distinctSeed(drives)
	if !found {
		return nil, fmt.Errorf("%w: a drive is listed twice", errMeta)
	}
	b := []byte{seed, 0}
	for _, s := range drives {
		if s.State == DriveMissing {
			continue
		}
		if b[1]++; b[1] > MaxCompactDrives || s.State > stateMask {
			return nil, fmt.Errorf("%w: more than %d drives, or an unknown drive state", errMeta, MaxCompactDrives)
		}
		tag := tagOf(seed, s.ID)
		b = append(b, tag[0], tag[1], tag[2]|byte(s.State))
	}
	return b, nil
}

// distinctSeed returns the first seed that gives each drive its own tag.
func distinctSeed(drives []DriveInfo) (seed byte, found bool) {
	for seed := range math.MaxUint8 + 1 {
		tags := make(map[compactEntry]bool, len(drives))
		for _, s := range drives {
			tags[tagOf(byte(seed), s.ID)] = true
		}
		if len(tags) == len(drives) {
			return byte(seed), true
		}
	}
	return 0, false
}

func validCompact(b []byte) bool {
	return len(b) >= compactHead && b[1] <= MaxCompactDrives && len(b) == compactHead+int(b[1])*compactEntrySize
}

// DriveCount returns the number of drives that the member announces, with full IDs or in the compact form.
func (m Member) DriveCount() int {
	if m.compact == nil {
		return len(m.Drives)
	}
	return int(m.compact[1])
}

// DriveStatus returns the state that the member announces for the drive id, or DriveMissing if it does not announce
// that drive.
func (m Member) DriveStatus(id layout.DriveID) DriveStatus {
	if m.compact == nil {
		if i := slices.IndexFunc(m.Drives, func(s DriveInfo) bool { return s.ID == id }); i >= 0 {
			return m.Drives[i].State
		}
		return DriveMissing
	}
	tag := tagOf(m.compact[0], id)
	for e := range slices.Chunk(m.compact[compactHead:], compactEntrySize) {
		if (compactEntry{e[0], e[1], e[2] &^ stateMask}) == tag {
			return DriveStatus(e[2] & stateMask)
		}
	}
	return DriveMissing
}
