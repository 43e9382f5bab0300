package cluster

import (
	"crypto/sha256"
	"fmt"
	"math"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// More than MaxStores drive IDs do not fit into an announcement. The compact form has three bytes
// for each drive: a 22-bit tag, which is a hash of its ID, and its state. The receiver knows the
// IDs from the registry. The announcer picks the seed of the hash so that no two of its drives
// share a tag, including the missing ones, which are not listed. The form does not depend on the
// registry's contents, so it also works while the sender or the receiver is behind.

// MaxCompactStores is the most drives that a member can announce. It must announce no more than
// MaxStores before cluster version 7: earlier releases ignore a node that uses the compact form.
const MaxCompactStores = 64

const (
	compactHead      = 2 // seed and count
	compactEntrySize = 3
	stateMask        = 0b11 // of an entry's last byte
)

type compactEntry [compactEntrySize]byte

// tagOf returns the entry of a drive with the state bits clear.
func tagOf(seed byte, id layout.StoreID) compactEntry {
	sum := sha256.Sum256(append([]byte{seed}, id[:]...))
	return compactEntry{sum[0], sum[1], sum[2] &^ stateMask}
}

// encodeCompact returns the seed, the count and the entries of the drives that are not missing.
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

// StoreCount returns how many drives the member announces, in either form.
func (m Member) StoreCount() int {
	if m.compact == nil {
		return len(m.Stores)
	}
	return int(m.compact[1])
}

// StoreState returns the state that the member announces for one of its drives, or StoreMissing
// if it announces none.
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
