package kms

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/auth/transit"
	"github.com/partstore/partstore/node/auth/transit/transittest"
)

var (
	testMode    = sse.Mode{Algorithm: sse.KMS, KeyID: "k", Context: `{"a":"b"}`}
	testUpload  = layout.UploadID{1}
	testDataKey = sealing.DataKey{1, 2, 3}
)

type bench struct {
	t        *testing.T
	registry *metadatatest.Registry
	vault    *transittest.Server
}

func newBench(t *testing.T) bench {
	b := bench{t, metadatatest.New(t, metadata.Version9), transittest.New(t)}
	b.vault.CreateKey("outside")
	return b
}

func (b bench) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b bench) root() context.Context { return WithUser(b.t.Context(), metadata.RootUser) }

// node returns the Keys of a node that has just started, with one key-encryption key for each byte.
func (b bench) node(ring ...byte) *Keys {
	text := ""
	for _, key := range ring {
		text += base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{key}, 32)) + " "
	}
	parsed, err := sealing.ParseRing(text)
	b.must(err)
	client, err := transit.New(b.vault.Config())
	b.must(err)
	b.t.Cleanup(client.Close)
	return New(Config{Registry: b.registry, Ring: parsed, Transit: client, MinIOKey: "minio", Now: time.Now, Logger: slog.New(slog.DiscardHandler)})
}

// rotate creates or rotates the key "k", and returns a data key that its new version encrypts.
func (b bench) rotate(k *Keys, transitKey string) []byte {
	b.t.Helper()
	if old, err := b.registry.LocalKMSKey("k"); err == nil {
		key, err := k.Rotated(b.root(), *old, transitKey)
		b.must(err)
		b.must(b.registry.ChangeKMSKey(b.root(), *old, key))
	} else {
		key, err := k.Rotated(b.root(), metadata.KMSKey{Name: "k"}, transitKey)
		b.must(err)
		b.must(b.registry.CreateKMSKey(b.root(), key))
	}
	stored, err := k.Seal(b.root(), testMode, testUpload, testDataKey)
	b.must(err)
	return stored
}

func (b bench) wantOpen(k *Keys, want error, stored ...[]byte) {
	b.t.Helper()
	for i, s := range stored {
		if got, err := k.Open(b.root(), testUpload, s); !errors.Is(err, want) || err == nil && got != testDataKey {
			b.t.Errorf("data key %d: %v, want %v", i, err, want)
		}
	}
}

// expire ends the lifetime of everything that k has cached.
func expire(k *Keys) {
	k.external.mu.Lock()
	defer k.external.mu.Unlock()
	for _, e := range k.external.entries {
		e.expires = time.Time{}
	}
}

func TestADataKeyIsBoundToItsUploadKeyIDAndContext(t *testing.T) {
	b := newBench(t)
	k := b.node(1)
	stored := b.rotate(k, "")
	b.wantOpen(k, nil, stored)
	if _, err := k.Open(b.root(), layout.UploadID{2}, stored); err == nil {
		t.Error("it opens for another upload")
	}
	for i := range stored {
		changed := bytes.Clone(stored)
		changed[i] ^= 1
		if _, err := k.Open(b.root(), testUpload, changed); err == nil {
			t.Errorf("it opens with byte %d changed", i)
		}
	}
}

// Later releases must decrypt what this one has stored.
func TestStoredKeysStayReadable(t *testing.T) {
	b := newBench(t)
	sealed, _ := hex.DecodeString("0172cd6e8422c407fb293980d23c19529be980c014855c11ca511fe8ab809d65c5fe7103add56c89d08a5e6fa293b7a6bbc3838dc885d3645909656004e34da6f74c7d042d")
	stored, _ := hex.DecodeString("020038551e8306a9fc1b0100096b7b2261223a2262227db1839e696b05d8dbad6da7611bcab365b63800b08b0854d9591918eb4cb00b4f3b5fe341f489bae0f611b526209933a6a87eb5cd44483593fde914a0")
	b.must(b.registry.CreateKMSKey(b.root(), metadata.KMSKey{Name: "k", Versions: []metadata.KMSKeyVersion{{ID: sse.VersionID(stored[2:]), Sealed: sealed}}}))
	b.wantOpen(b.node(1), nil, stored)
}

func TestRotationKeepsOldDataKeysAndMovesTheKey(t *testing.T) {
	b := newBench(t)
	first, second := b.rotate(b.node(1), ""), b.rotate(b.node(1), "")
	if bytes.Equal(first[2:10], second[2:10]) {
		t.Error("the new version does not encrypt")
	}
	b.wantOpen(b.node(2), ErrUnavailable, first, second)
	if changed, lost, err := b.node(2).Reseal(b.root()); changed != 0 || len(lost) != 1 || err != nil {
		t.Errorf("without the old key-encryption key: %d changed, lost %q, %v", changed, lost, err)
	}
	if changed, lost, err := b.node(2, 1).Reseal(b.root()); changed != 1 || lost != nil || err != nil {
		t.Errorf("%d changed, lost %q, %v", changed, lost, err)
	}
	b.wantOpen(b.node(2), nil, first, second)

	third := b.rotate(b.node(2), "transit/outside")
	b.vault.RotateKey("outside")
	fourth := b.rotate(b.node(), "transit/outside")
	b.vault.SetMinDecryptionVersion("outside", 2)
	b.wantOpen(b.node(), nil, first, second, third, fourth)
	b.vault.DeleteKey("outside")
	b.wantOpen(b.node(1, 2), ErrUnavailable, first, second, third, fourth)
}

func TestRequestsShareOneCallToTheKeyService(t *testing.T) {
	b := newBench(t)
	stored := b.rotate(b.node(), "transit/outside")
	k, before := b.node(), b.vault.Calls()
	var requests sync.WaitGroup
	for range 100 {
		requests.Go(func() { b.wantOpen(k, nil, stored) })
	}
	requests.Wait()
	if calls := b.vault.Calls() - before; calls != 1 {
		t.Errorf("%d calls", calls)
	}
	expire(k)
	if k.external.dropExpired(); len(k.external.entries) > 0 {
		t.Error("an expired secret stays in memory")
	}
}

func TestAnOutageIsReportedWithoutARequestAndEnds(t *testing.T) {
	b := newBench(t)
	stored := b.rotate(b.node(), "transit/outside")
	k := b.node(1)
	keys, err := b.registry.LocalKMSKeys()
	b.must(err)
	b.vault.SetDown(true)
	probed := k.probe(t.Context(), keys, nil)
	if problems := k.Problems(); len(problems) != 1 || problems[0].Key != "k" {
		t.Errorf("problems: %v", problems)
	}
	b.wantOpen(k, ErrUnavailable, stored)
	if _, err := k.Seal(b.root(), sse.Mode{Algorithm: sse.KMS}, testUpload, testDataKey); err != nil {
		t.Errorf("a local key during the outage: %v", err)
	}
	b.vault.SetDown(false)
	expire(k)
	if k.probe(t.Context(), keys, probed); len(k.Problems()) > 0 {
		t.Errorf("problems after the outage: %v", k.Problems())
	}
	b.wantOpen(k, nil, stored)

	b.vault.SetHang(true)
	expire(k)
	ctx, cancel := context.WithTimeout(b.root(), 10*time.Millisecond)
	defer cancel()
	if _, err := k.Open(ctx, testUpload, stored); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a request that gives up while the service hangs: %v", err)
	}
}

func TestBuiltinKeysAreCreatedOnFirstUse(t *testing.T) {
	b := newBench(t)
	k := b.node(1)
	for _, c := range []struct {
		user, id, want string // want is "" for a refusal
	}{
		{"", "", "minio"}, {"", "arn:aws:kms:minio", "arn:aws:kms:minio"}, {"", "alias/aws/s3", ""},
		{"usr-ann", "alias/aws/s3", "alias/aws/s3"}, {metadata.RootUser, "other", ""},
	} {
		m, err := k.Resolve(WithUser(t.Context(), c.user), sse.Mode{Algorithm: sse.KMS, KeyID: c.id})
		if c.want == "" && !errors.Is(err, metadata.ErrKMSKeyNotFound) || c.want != "" && (err != nil || m.KeyID != c.want) {
			t.Errorf("%+v: %+v, %v", c, m, err)
		}
	}
}
