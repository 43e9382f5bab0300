package layout

import (
	"cmp"
	"slices"
)

// Usable is what a scheme can make of the space on a set of drives. It is an estimate for
// large objects: small ones are stored as copies.
type Usable struct {
	// Payload is how many bytes of objects fit before uploads are refused, including those
	// that are stored with a narrower scheme after the smallest drives have filled up.
	Payload int64
	// Raw is how many bytes of the drives that takes.
	Raw int64
	// Stranded is how many bytes are still free when no part can get the full scheme any more.
	Stranded int64
	// Smallest is the smallest drive of those that are full by then; zero if none is.
	Smallest StoreID
}

// Usable estimates how much fits on the drives, given how many bytes each has. The chunks
// of a part go to different nodes if there are enough nodes, and otherwise to different drives.
func (s Scheme) Usable(drives []Candidate, bytes func(Candidate) int64) (u Usable) {
	if s.Data == 0 || len(drives) == 0 {
		return u
	}
	drives = slices.SortedStableFunc(slices.Values(drives), func(a, b Candidate) int { return cmp.Compare(bytes(a), bytes(b)) })
	nodes, domain := map[NodeID]int32{}, make([]int32, len(drives))
	for i, c := range drives {
		domain[i] = number(nodes, c.Node)
	}
	left := make([]int64, len(drives)) // by node, or by drive
	for i, c := range drives {
		if len(nodes) < s.Total() {
			domain[i] = int32(i)
		}
		left[domain[i]] += max(bytes(c), 0)
	}
	for width := s.Total(); width >= s.FewestStores(); width-- {
		scheme, _ := narrow(s, width, false)
		depth := stripeDepth(left, width)
		u.Payload, u.Raw = u.Payload+depth*int64(scheme.Data), u.Raw+depth*int64(width)
		for i := range left {
			left[i] -= min(left[i], depth)
		}
		if width < s.Total() {
			continue
		}
		for _, rest := range left {
			u.Stranded += rest
		}
		if i := slices.IndexFunc(domain, func(d int32) bool { return left[d] == 0 }); i >= 0 {
			u.Smallest = drives[i].Store
		}
	}
	return u
}

// stripeDepth is how many stripes of width one-byte shards fit if no two shards of a stripe
// share a domain. A domain larger than that takes one shard of every stripe, and no more.
func stripeDepth(domains []int64, width int) int64 {
	var sum int64
	for _, bytes := range domains {
		sum += bytes
	}
	for _, largest := range slices.Backward(slices.Sorted(slices.Values(domains))) {
		if largest <= sum/int64(width) {
			break
		}
		sum, width = sum-largest, width-1
	}
	return sum / int64(width)
}
