package gossip

import (
	"crypto/sha256"
	"fmt"
	"math"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// Each node gossips an announcement about itself (the type Member), which lists its drives and their states. The
// announcement has space for at most MaxStores full drive IDs. A node with more drives uses the compact form,
// which has a three-byte entry for each drive: a 22-bit tag, which is a hash of the drive's ID, and two bits of
// state. The receiver gets the full IDs from the registry (the replicated metadata store), and hashes each ID to
// find the drive's entry.
//
// A drive in the state StoreMissing gets no entry. The sender picks the seed of the hash so that no two of its
// drives share a tag. Missing drives need distinct tags too: the receiver also looks them up, and must not find
// the entry of another drive. The encoding does not depend on the registry's contents, so it also works while the
// sender's or the receiver's copy of the registry is out of date.

// MaxCompactStores is the maximum number of drives that a member can announce. Before cluster version 7, a member
// must announce at most MaxStores drives, because earlier releases ignore a node that uses the compact form.
const MaxCompactStores = 64

const (
	compactHead      = 2 // one byte each for the seed and the number of entries
	compactEntrySize = 3
	stateMask        = 0b11 // the bits of an entry's last byte that hold the state
)

type compactEntry [compactEntrySize]byte

// tagOf returns the drive's tag, in the form of an entry whose state bits are zero.
func tagOf(seed byte, id layout.StoreID) compactEntry {
	sum := sha256.Sum256(append([]byte{seed}, id[:]...))
	return compactEntry{sum[0], sum[1], sum[2] &^ stateMask}
}

// encodeCompact returns the compact form of stores: the seed, the number of entries, and an entry for each drive
// that is not missing.
func encodeCompact(stores []StoreInfo) ([]byte, error) {
	seed, found := distinctSeed(stores)
	if !found {
		return nil, fmt.Errorf("%w: a drive is listed twice", errMeta)
	}
	b := []byte{seed, 0}
	for _, s := range stores {
		if s.State == StoreMissing {
			continue
		}
		if b[1]++; b[1] > MaxCompactStores || s.State > stateMask {
			return nil, fmt.Errorf("%w: more than %d drives, or an unknown drive state", errMeta, MaxCompactStores)
		}
		tag := tagOf(seed, s.ID)
		b = append(b, tag[0], tag[1], tag[2]|byte(s.State))
	}
	return b, nil
}

// distinctSeed returns the first seed that gives each drive its own tag.
func distinctSeed(stores []StoreInfo) (seed byte, found bool) {
	for seed := range math.MaxUint8 + 1 {
		tags := make(map[compactEntry]bool, len(stores))
		for _, s := range stores {
			tags[tagOf(byte(seed), s.ID)] = true
		}
		if len(tags) == len(stores) {
			return byte(seed), true
		}
	}
	return 0, false
}

func validCompact(b []byte) bool {
	return len(b) >= compactHead && b[1] <= MaxCompactStores && len(b) == compactHead+int(b[1])*compactEntrySize
}

// StoreCount returns the number of drives that the member announces, with full IDs or in the compact form.
func (m Member) StoreCount() int {
	if m.compact == nil {
		return len(m.Stores)
	}
	return int(m.compact[1])
}

// StoreState returns the state that the member announces for the drive id, or StoreMissing if it does not announce
// that drive.
func (m Member) StoreState(id layout.StoreID) StoreState {
	if m.compact == nil {
		if i := slices.IndexFunc(m.Stores, func(s StoreInfo) bool { return s.ID == id }); i >= 0 {
			return m.Stores[i].State
		}
		return StoreMissing
	}
	tag := tagOf(m.compact[0], id)
	for e := range slices.Chunk(m.compact[compactHead:], compactEntrySize) {
		if (compactEntry{e[0], e[1], e[2] &^ stateMask}) == tag {
			return StoreState(e[2] & stateMask)
		}
	}
	return StoreMissing
}
