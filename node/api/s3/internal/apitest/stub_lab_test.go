package apitest

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/api/qingstor"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/object/holders"
)

// foreignVersion is a version at the source of a migration.
type foreignVersion struct {
	key, id string
	parts   []string
	metadata.Description
}

func (v foreignVersion) body() string { return strings.Join(v.parts, "") }

func (v foreignVersion) etag() string {
	if len(v.parts) > 1 {
		return fmt.Sprintf("%x-%d", md5.Sum([]byte(v.body())), len(v.parts))
	}
	return fmt.Sprintf("%x", md5.Sum([]byte(v.body())))
}

var foreignTime = time.Date(2020, 2, 3, 4, 5, 6, 0, time.UTC)

// stubLab serves both APIs for the migrating bucket "mybucket". It is also the object.Source, and
// has no worker: stubs stay until a request or the test fills them.
type stubLab struct {
	*server
	registry *metadatatest.Registry
	objects  *object.Service
	job      metadata.Migration
	versions []foreignVersion

	splitSize int64 // of the object service

	mu    sync.Mutex
	fault sourceFault
	calls map[string]int
}

type sourceFault struct {
	err      error
	short    bool   // bodies lack their last byte
	partless bool   // it does not tell part boundaries
	before   func() // runs once, at the next call
}

// newStubLab starts the migration. The index is incomplete until the test calls index.
func newStubLab(t *testing.T, source metadata.MigrationRequest) *stubLab {
	t.Parallel()
	l := &stubLab{server: &server{T: t}, registry: metadatatest.New(t, metadata.Known), calls: map[string]int{}}
	l.objects = l.newService()
	l.objects.SetSource(l)
	viaS3 := httptest.NewServer(s3.NewHandler(s3.Config{Registry: l.registry, Objects: l.objects, Keys: rootKey{}}))
	t.Cleanup(viaS3.Close)
	viaQingStor := httptest.NewServer(qingstor.NewHandler(qingstor.Config{Registry: l.registry, Objects: l.objects, Keys: rootKey{}}))
	t.Cleanup(viaQingStor.Close)
	l.endpoint, l.qingstor = viaS3.URL, &qsclient.Client{Endpoint: viaQingStor.URL, AccessKeyID: testKey, SecretAccessKey: testSecret, HTTP: http.DefaultClient}
	l.must(call("PUT", "", ""), 200)
	source.Bucket, source.Target = "mybucket", "old"
	var err error
	l.job, err = l.registry.StartMigration(t.Context(), source)
	l.Must(err)
	return l
}

func (l *stubLab) newService() *object.Service {
	ctx, scheme := l.T.Context(), layout.Scheme{Data: 1, Parity: 1}
	node, group := metadata.StartNode{Request: layout.NewRequestID(), Node: layout.NodeID{1}}, layout.Group{Epoch: 1}
	view, stores := &layout.View{Drives: map[layout.DriveID]layout.DriveStatus{}}, map[layout.DriveID]chunkstore.Store{}
	for range scheme.Total() {
		id := layout.NewDriveID()
		node.Stores, group.Slots = append(node.Stores, metadata.Drive{ID: id, CapacityBytes: 1 << 40}), append(group.Slots, id)
		view.Drives[id], stores[id] = layout.DriveStatus{ID: id, Alive: true, Writable: true}, chunkstore.NewMemory()
	}
	incarnation, err := l.registry.StartNode(ctx, node)
	l.Must(errors.Join(err, l.registry.CreateGroups(ctx, scheme, []layout.Group{group})))
	topology, _ := l.registry.LocalTopology()
	view.Groups = topology.Groups
	engine := erasure.New(erasure.Config{})
	l.T.Cleanup(func() { l.Must(engine.Close()) })
	attempts := &object.Attempts{Now: l.registry.Now}
	attempts.Begin(incarnation)
	ring, err := sealing.ParseRing("c2VhbGluZyBrZXkgb2YgdGhlIHRlc3QgY2x1c3Rlci4=")
	l.Must(err)
	log := slog.New(slog.DiscardHandler)
	return object.New(object.Config{
		Registry: l.registry, Settings: s3.Settings{}, Sealing: ring, Engine: engine, Attempts: attempts, Now: time.Now, Logger: log,
		Holders: &holders.Lookup{View: func() *layout.View { return view }, Drive: func(id layout.DriveID) (chunkstore.Store, error) { return stores[id], nil }},
		Avoid:   func(layout.DriveID, error) {}, Recheck: func(context.Context) {}, AvoidReads: object.NewAvoidance(nil, nil, log),
		Suspect: func(layout.UploadID, metadata.Part, int, error) {}, SplitSize: l.splitSize,
	})
}

func (l *stubLab) index(versions ...foreignVersion) {
	var page []metadata.SourceVersion
	for _, v := range versions {
		page = append(page, metadata.SourceVersion{Key: v.key, VersionID: metadata.VersionID(v.id), Size: int64(len(v.body())), ETag: v.etag(), Modified: foreignTime})
	}
	l.mu.Lock()
	l.versions = versions
	l.mu.Unlock()
	_, err := l.registry.IndexStubs(l.T.Context(), l.job, page, metadata.ListPosition{}, true)
	l.Must(err)
}

func (l *stubLab) row(key, id string) metadata.Object {
	l.T.Helper()
	o, err := l.registry.ObjectVersion(l.T.Context(), "mybucket", key, metadata.VersionID(id))
	l.Must(err)
	return o
}

func (l *stubLab) inject(f sourceFault) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fault = f
}

func (l *stubLab) called(method string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.calls[method]
}

func (l *stubLab) find(method string, stub metadata.Object) (found foreignVersion, f sourceFault) {
	l.mu.Lock()
	for _, v := range l.versions {
		if v.key == stub.Key && v.id == string(stub.VersionID) {
			found = v
		}
	}
	l.calls[method]++
	f, l.fault.before = l.fault, nil
	l.mu.Unlock()
	if f.before != nil {
		f.before()
	}
	return found, f
}

func (l *stubLab) Describe(_ context.Context, stub metadata.Object) (metadata.Description, error) {
	v, f := l.find("Describe", stub)
	return v.Description, f.err
}

func (l *stubLab) Open(_ context.Context, stub metadata.Object, offset, length int64) (io.ReadCloser, error) {
	v, f := l.find("Open", stub)
	if f.short {
		length--
	}
	return io.NopCloser(strings.NewReader(v.body()[offset:][:length])), f.err
}

func (l *stubLab) Part(_ context.Context, stub metadata.Object, n int) (part object.Span, count int, err error) {
	v, f := l.find("Part", stub)
	if f.partless {
		return part, 0, f.err
	}
	if n <= len(v.parts) {
		part = object.Span{Offset: int64(len(strings.Join(v.parts[:n-1], ""))), Length: int64(len(v.parts[n-1]))}
	}
	return part, len(v.parts), f.err
}

func (l *stubLab) Queue(stub metadata.Object) { l.find("Queue", stub) }

func (l *stubLab) Fill(ctx context.Context, stub metadata.Object) error {
	v, f := l.find("Fill", stub)
	if f.err != nil {
		return f.err
	}
	draft := object.ContentDraft{Bucket: stub.Bucket, Key: stub.Key}
	payload := func(s string) object.Payload { return object.Payload{Body: strings.NewReader(s), Size: int64(len(s))} }
	adopt := func(c metadata.Content) error {
		return l.registry.FillStub(ctx, stub, metadata.Fill{Content: c, Description: &v.Description})
	}
	if len(v.parts) <= 1 {
		return l.objects.PutContent(ctx, draft, payload(v.body()), adopt)
	}
	u, err := l.objects.BeginContent(ctx, draft)
	for i := 0; i < len(v.parts) && err == nil; i++ {
		_, err = l.objects.PutContentPart(ctx, u, layout.PartNumber(i+1), payload(v.parts[i]))
	}
	if err == nil {
		err = adopt(metadata.Content{ID: u.ID, Parts: len(v.parts)})
	}
	return errors.Join(err, l.objects.Abort(ctx, u.UploadRef))
}

// stubExchange is a request, and texts that the headers or the body of its response must contain.
type stubExchange struct {
	qingStor bool
	request
	status int
	says   []string
}

func overS3(r request, status int, says ...string) stubExchange {
	return stubExchange{false, r, status, says}
}

func overQingStor(r request, status int, says ...string) stubExchange {
	return stubExchange{true, r, status, says}
}

func (l *stubLab) expect(all ...stubExchange) {
	l.T.Helper()
	for _, e := range all {
		send := l.do
		if e.qingStor {
			send = l.askQingStor
		}
		a := send(e.request)
		text := fmt.Sprintf("%v body=%s.", a.header, a.body)
		right := a.status == e.status && !strings.Contains(text, "source.internal")
		for _, s := range e.says {
			right = right && strings.Contains(text, s)
		}
		if !right {
			l.T.Errorf("%s %s %v = %d %s, want %d %q", e.method, e.target, e.header, a.status, text, e.status, e.says)
		}
	}
}

func (*stubLab) PreviewStub(context.Context, metadata.Object) (object.StubPreview, error) {
	return object.StubPreview{}, nil
}

func (*stubLab) StubChecksum(context.Context, metadata.Object) (metadata.Checksum, error) {
	return metadata.Checksum{}, nil
}

func (*stubLab) StubSSE(context.Context, metadata.Object) (sse.Mode, error) { return sse.Mode{}, nil }
