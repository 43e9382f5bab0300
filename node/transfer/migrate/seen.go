package migrate

import (
	"hash/maphash"
	"slices"

	"github.com/partstore/partstore/metadata"
)

const (
	seenShards = 1 << 16
	maxSeen    = 4 << 20 // hashes of 8 bytes
)

// seenSet finds the imports that a listing lacks, in bounded memory and whatever the listing's order.
// A round adds the listing and then checks the imports. It keeps the hashes of as many shards as fit,
// and only a sum of the others. Another round is needed only for shards whose sums differ.
type seenSet struct {
	seed     maphash.Seed
	capacity int
	settled  [seenShards]bool
	balance  [seenShards]uint64 // the listed hashes, less those of the imports
	kept     int                // the shards below it have their hashes kept
	hashes   []uint64
	sorted   bool
}

func newSeenSet(capacity int) *seenSet {
	return &seenSet{seed: maphash.MakeSeed(), capacity: capacity, kept: seenShards}
}

func (s *seenSet) hash(v metadata.SourceVersion) uint64 {
	return maphash.Comparable(s.seed, [2]string{v.Key, string(v.Version())})
}

func shardOf(hash uint64) int { return int(hash % seenShards) }

// add notes a version of the listing.
func (s *seenSet) add(v metadata.SourceVersion) {
	h := s.hash(v)
	if s.balance[shardOf(h)] += h; s.settled[shardOf(h)] || shardOf(h) >= s.kept {
		return
	}
	if s.hashes = append(s.hashes, h); len(s.hashes) < s.capacity {
		return
	}
	slices.SortFunc(s.hashes, func(a, b uint64) int { return shardOf(a) - shardOf(b) })
	s.kept = shardOf(s.hashes[len(s.hashes)/2]) + 1
	s.hashes = slices.DeleteFunc(s.hashes, func(h uint64) bool { return shardOf(h) >= s.kept })
}

// lacks notes an import, and reports whether this round shows that the listing does not have it.
func (s *seenSet) lacks(v metadata.SourceVersion) bool {
	if !s.sorted {
		slices.Sort(s.hashes)
		s.sorted = true
	}
	h := s.hash(v)
	s.balance[shardOf(h)] -= h
	_, found := slices.BinarySearch(s.hashes, h)
	return !found && !s.settled[shardOf(h)] && shardOf(h) < s.kept
}

// endRound reports whether every import has been decided.
func (s *seenSet) endRound() bool {
	for i := range s.settled {
		s.settled[i] = s.settled[i] || i < s.kept || s.balance[i] == 0
	}
	clear(s.balance[:])
	s.kept, s.hashes, s.sorted = seenShards, s.hashes[:0], false
	return !slices.Contains(s.settled[:], false)
}
