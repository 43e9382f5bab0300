// Package takeover tests that leaving MinIO never costs an object. It runs partd and partctl on a generated volume, and
// compares both stores with a ledger after every step. The ledger shares no code or state with the product.
package takeover

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testtier"
)

var (
	firstSeed   = flag.Uint64("first-seed", 1, "seed of the first random run")
	seeds       = flag.Uint64("seeds", 4, "number of random runs")
	programsDir = flag.String("programs", "", "absolute path of a directory with partd and partctl (default: build them)")
)

func programs(t *testing.T) string {
	if *programsDir != "" {
		return *programsDir
	}
	dir, err := testbin.Dir()
	must(t, err)
	return dir
}

// A step that is listed several times is more likely.
var (
	earlySteps = []step{
		(*run).clientsWrite, (*run).clientsWrite, (*run).clientsWrite, (*run).clientsWrite, (*run).clientDeletesBucket,
		(*run).returnFromMinIO, (*run).returnFromMinIO, (*run).returnFromMinIO, (*run).returnFromMinIO,
		(*run).returnWithUnreadableObject, (*run).damageAnyOriginal, (*run).damageCopy, (*run).restart,
		(*run).backUp, (*run).backUp, (*run).restore, (*run).restore,
		(*run).wait, (*run).wait, (*run).throttle, (*run).resync, (*run).copyMissing, (*run).resolve, (*run).resolve, (*run).dropFailed,
	}
	freeingSteps = []step{
		(*run).freeInAnyForm, (*run).freeInAnyForm, (*run).freeUnderLoad,
		(*run).interruptFree, (*run).interruptFree, (*run).interruptFree, (*run).fillDrive,
	}
)

// randomSteps frees only in the second part of a run, because MinIO cannot write afterwards.
func randomSteps(seed uint64) (steps []step) {
	random := rand.New(rand.NewPCG(0, seed))
	for range 4 + random.IntN(10) {
		steps = append(steps, pick(random, earlySteps))
	}
	for range 3 {
		steps = append(steps, pick(random, freeingSteps), pick(random, earlySteps), pick(random, earlySteps))
	}
	return steps
}

func TestRandomTakeoversLoseNothing(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	dir := programs(t)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			t.Logf("repeat with -run Random -first-seed %d -seeds 1", seed)
			r := newRun(t, dir, seed)
			r.do((*run).start)
			for _, s := range randomSteps(seed) {
				if t.Failed() {
					return
				}
				r.do(s)
			}
			r.conclude()
		})
	}
}

// These sequences are too important to leave to chance. They continue after a failed audit, to show what it costs.
func TestDangerousSequencesLoseNothing(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	dir := programs(t)
	for name, steps := range map[string][]step{
		"free after a restore": {
			(*run).wait, (*run).backUp, (*run).returnWithNewBucket, (*run).resync, (*run).wait, (*run).restoreOwnBackup, (*run).freeVerified,
		},
		"two returns": {
			(*run).wait, (*run).clientsWrite, (*run).returnWithOverwrites, (*run).resync, (*run).wait,
			(*run).returnWithOverwrites, (*run).resync, (*run).freeVerified,
		},
		"discard with a damaged copy": {
			(*run).wait, (*run).damageAnyOriginal, (*run).freeVerified, (*run).damageCopy, (*run).freeAndDiscard,
		},
		"drop with a damaged copy": {
			(*run).wait, (*run).returnWithUnreadableObject, (*run).resync, (*run).dropFailed, (*run).damageCopy, (*run).freeAndDiscard,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRun(t, dir, 1)
			r.do((*run).start)
			for _, s := range steps {
				r.do(s)
			}
			r.conclude()
		})
	}
}
