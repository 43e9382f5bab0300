//go:build system

package takeover

import (
	"net/http"
	"slices"
	"testing"
)

// With tightSpace left, the node cannot copy all large objects.
const (
	largeObjects = 24
	largeSize    = 1 << 20
	tightSpace   = 90 << 20
)

func TestVolumeThatIs85PercentFullIsFreedAsItIsCopied(t *testing.T) {
	t.Parallel()
	r := newRun(t, programs(t), 1)
	r.minioAddsLargeObjects()
	tooLarge := r.minioAdds(r.ledger.buckets[1].newKey(), r.data(20*largeSize))
	r.drive.fill(driveSize * 15 / 100)

	r.do((*run).start)
	if s := r.node.awaitState(paused); len(s.TooLarge) != 1 || !s.TooLarge.nameKey(tooLarge.key) {
		t.Errorf("too large are %q, want only %s", s.TooLarge, tooLarge.key)
	}
	r.clientAdds(r.ledger.buckets[0].newKey(), http.MethodPut, r.data(largeSize))
	r.do((*run).clientsWrite)
	r.node.expect(r.beginFree(nil), exitRefused)

	r.do((*run).freeFullDrive)
	if left := r.originals(); !slices.Equal(left, []*version{tooLarge}) {
		t.Fatalf("the volume still has %s, want only %s", left, tooLarge)
	}
	r.drive.removeFiller()
	r.node.expect(r.beginFree([]string{asCopied}), 0)
	r.conclude()
}

func (r *run) minioAddsLargeObjects() {
	for range largeObjects {
		r.minioAdds(r.ledger.buckets[0].newKey(), r.data(largeSize))
	}
}

// returnToFullDrive checks that the copy pauses while clients can still write.
func (r *run) returnToFullDrive() {
	r.returnAfter(func() {
		r.minioAddsLargeObjects()
		r.drive.fill(tightSpace)
	})
	r.node.awaitState(paused)
	r.audit()
	r.clientsWrite()
}

// freeFullDrive frees a volume that has no space for a second copy, with a kill on the way.
func (r *run) freeFullDrive() {
	r.killFree([]string{asCopied}, r.isDeleting)
	r.start()
	r.audit()
	r.endFree(r.beginFree([]string{asCopied}))
}

// fillDrive gets out of a full drive in one of three ways. It does so once in a run, because the large objects are slow.
func (r *run) fillDrive() {
	r.settle()
	if r.drive.wasFilled || !r.minioStarts() {
		return
	}
	r.returnToFullDrive()
	switch r.rand.IntN(3) {
	case 0:
		r.freeFullDrive()
	case 1:
		r.backUp()
		r.killFree([]string{asCopied}, r.isDeleting)
		r.restoreAny()
		r.start()
	}
	r.drive.removeFiller()
}
