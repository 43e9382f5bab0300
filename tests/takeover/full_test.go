package takeover

import (
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// With tightSpace left, the node cannot copy all large objects.
const (
	largeObjects = 24
	largeSize    = 1 << 20
	tightSpace   = 90 << 20
)

func TestVolumeThatIs85PercentFullIsFreedAsItIsCopied(t *testing.T) {
	testtier.Gate(t)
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
	r.wantRefusal(tooLarge.key)

	r.drive.fill(tightSpace)
	r.do((*run).freeFullDrive)
	r.drive.removeFiller()
	r.conclude()
}

// The copy gives the key all the space, which it cannot return before its last version is copied.
func TestAKeyWhoseVersionsDoNotFitKeepsTheWayBack(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	r := newRun(t, programs(t), 1)
	k := r.ledger.buckets[1].newKey()
	for range 16 {
		r.minioAdds(k, r.data(4*largeSize))
	}
	r.drive.fill(100 << 20)
	r.node.start()
	r.node.awaitState(paused)
	r.resync()
	if s := r.node.awaitState(paused); !s.TooLarge.nameKey(k) || s.Advice == "" || strings.Contains(s.Advice, asCopied) {
		t.Errorf("want the key named, and other advice than %s: %+v", asCopied, s)
	}
	r.wantRefusal(k)

	// With more space, the migration resumes. Its running copies must not make the key look too large.
	// It gets the space only after the stop, because a copy that is interrupted leaves orphans, which take space.
	r.node.ctl("target", "update", "minio-volume", "--bandwidth", "16MiB")
	r.stop(syscall.SIGTERM)
	r.drive.fill(112 << 20)
	r.node.start()
	r.node.expect(r.beginFree([]string{asCopied}), 0)
}

func TestAnUnreadableObjectThatTheCopyHasNotReachedKeepsTheWayBack(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	r := newRun(t, programs(t), 1)
	b := r.ledger.buckets[0]
	unreadable := r.minioAdds(b.newKey(), r.data(largeSize))
	r.damageOriginal(unreadable)
	r.drive.fill(driveSize * 18 / 100)
	r.node.start()
	if s := r.node.awaitState(paused); s.Failed > 0 {
		t.Fatalf("the copy has reached the object: %+v", s)
	}
	r.wantRefusal(unreadable.key, discard)
	r.node.expect(r.node.spawn("migrate", "finish", "--bucket", b.name, "--drop-failed", "--yes"), exitDegraded)
	r.wantRefusal(unreadable.key)
	r.node.expect(r.beginFree([]string{asCopied, discard}), 0)
	r.audit()
}

// wantRefusal checks that "free --as-copied" names a key, and changes none of MinIO's files.
func (r *run) wantRefusal(k *key, flags ...string) {
	r.t.Helper()
	c := r.beginFree(append(flags, asCopied))
	r.node.expect(c, exitDegraded)
	s := r.noteShown(c)
	named := strings.Contains(s.Refusal, k.name) || s.Uncopied.nameKey(k)
	if !named || !r.minioStarts() || r.isDeleting() {
		r.t.Fatalf("want %s named, and an unchanged volume: %+v", k, s)
	}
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
