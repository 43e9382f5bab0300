package digest

import (
	"crypto/md5"
	"sync"

	"github.com/klauspost/cpuid/v2"
	"golang.org/x/sys/cpu"
)

// features are the instruction sets that may be used.
type features struct{ avx2, avx512, sha bool }

// detected honors GODEBUG=cpu.avx2=off and cpu.avx512f=off, as the standard library does.
var detected = features{
	avx2:   cpu.X86.HasAVX2 && cpu.X86.HasBMI1,
	avx512: cpu.X86.HasAVX512F && cpu.X86.HasAVX512VL,
	sha:    cpuid.CPU.Supports(cpuid.SHA),
}

// processor creates hashes that work together. A scheduler is nil if the instructions for it are missing.
type processor struct{ md5s, pairs *scheduler }

var thisProcessor = sync.OnceValue(func() processor { return newProcessor(detected) })

func newMD5() Hash { return thisProcessor().newMD5() }

func newPieces() Pieces { return thisProcessor().newPieces() }

func newProcessor(f features) (p processor) {
	if !f.avx2 {
		return p
	}
	p.md5s = &scheduler{width: lanes, hash: measureLanes(f.avx512).hash}
	if f.sha {
		p.pairs = &scheduler{width: 2, hash: hashPairs}
	}
	return p
}

func (p processor) newMD5() Hash {
	if p.md5s == nil {
		return alone{md5.New()}
	}
	return &sharedMD5{stream: stream{state: begin}, scheduler: p.md5s}
}

func (p processor) newPieces() Pieces {
	if p.pairs == nil {
		return newApart(p.newMD5())
	}
	return &pair{stream: stream{state: begin}, scheduler: p.pairs}
}
