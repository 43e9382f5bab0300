package replica

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/remote"
)

// lab is the versioned, replicated bucket "photos", and a replica that counts the changes it gets.
type lab struct {
	*metadatatest.Registry
	t        *testing.T
	objects  *object.Service
	dest     *remote.Client
	consumer metadata.Consumer

	changes       atomic.Int64
	split         error
	beforeListing func()
}

func (l *lab) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func newLab(t *testing.T, replicaHas ...entry) *lab {
	t.Parallel()
	l := &lab{Registry: metadatatest.New(t, metadata.Known), t: t, beforeListing: func() {}}
	l.objects = object.New(object.Config{Registry: l, Now: time.Now, Split: func() error { return l.split }})
	l.must(l.CreateBucket(t.Context(), metadata.Bucket{Name: "photos", Owner: "alice", Versioning: metadata.VersioningEnabled}))
	l.must(l.Subscribe(t.Context(), "photos", metadata.ConsumerReplication, []byte{metadata.SubscriptionForm}, []metadata.Subscription{{Target: "site"}}))
	consumers, err := l.Consumers()
	l.must(err)
	l.consumer = consumers[0]
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if w.Header().Set(modeHeader, "1"); r.Method == http.MethodPost {
			l.changes.Add(1)
			return
		}
		for _, e := range replicaHas {
			fmt.Fprintln(w, e.encode())
		}
		fmt.Fprintln(w, endOfList)
	}))
	t.Cleanup(server.Close)
	l.dest, err = remote.New(remote.Config{Endpoint: server.URL, Bucket: "copy", AccessKeyID: "id", Secret: "secret"})
	l.must(err)
	t.Cleanup(l.dest.Close)
	return l
}

func (l *lab) ObjectVersions(ctx context.Context, bucket string, q metadata.VersionQuery) (metadata.VersionPage, error) {
	l.beforeListing()
	return l.Registry.ObjectVersions(ctx, bucket, q)
}

func (l *lab) sync() error {
	return (&Sender{Objects: l.objects}).Sync(l.t.Context(), l.dest, l.consumer, "k", Rule{Markers: true, Deletes: true})
}

func TestNothingIsDeletedWhileTheRegistryMayLackVersions(t *testing.T) {
	l := newLab(t, entryOf(&metadata.Object{Key: "k"}))
	l.split = errors.New("a node has diverged metadata")
	if err := l.sync(); !errors.Is(err, object.ErrMayExist) || l.changes.Load() != 0 {
		t.Fatalf("Sync = %v after %d changes; want ErrMayExist and none", err, l.changes.Load())
	}
	l.split = nil
	if err := l.sync(); err != nil || l.changes.Load() != 1 {
		t.Errorf("Sync = %v after %d changes; want one delete", err, l.changes.Load())
	}
}

func TestVersionsOfANewBucketWithTheSameNameAreNotSent(t *testing.T) {
	l := newLab(t)
	l.beforeListing = func() {
		l.must(l.DeleteBucket(t.Context(), "photos"))
		l.must(l.CreateBucket(t.Context(), metadata.Bucket{Name: "photos", Owner: "bob", Versioning: metadata.VersioningEnabled}))
		_, err := l.DeleteCurrent(t.Context(), "photos", "k", nil)
		l.must(err)
	}
	if err := l.sync(); err == nil || !strings.Contains(err.Error(), "has changed") || l.changes.Load() != 0 {
		t.Errorf("Sync = %v after %d changes; want it to notice the new bucket", err, l.changes.Load())
	}
}

// A request is authorized for its key, so a permission for one key must not list the others.
func TestAListingCannotNameAKey(t *testing.T) {
	l := newLab(t)
	l.must(l.MakeReplica(t.Context(), "photos"))
	for key, want := range map[string]error{"": nil, "allowed/key": object.ErrInvalid} {
		err := Receiver{Registry: l, Objects: l.objects}.Serve(t.Context(), httptest.NewRecorder(), Request{
			Method: http.MethodGet, Bucket: "photos", Query: map[string]string{Parameter: opList, "source": "1", KeyParameter: key},
		})
		if !errors.Is(err, want) {
			t.Errorf("with the key %q: %v, want %v", key, err, want)
		}
	}
}
