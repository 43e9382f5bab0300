package target

import (
	"bytes"
	"encoding/base64"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	alice  = "usr-alice"
	secret = "s3cr3t-of-the-target"
)

// ringOf returns a ring with one key for each letter.
func ringOf(t *testing.T, letters string) sealing.Ring {
	t.Helper()
	var keys []string
	for _, letter := range []byte(letters) {
		keys = append(keys, base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{letter}, 32)))
	}
	ring, err := sealing.ParseRing(strings.Join(keys, ","))
	check(t, err)
	return ring
}

func newDirectory(t *testing.T) (*Directory, *metadatatest.Registry) {
	t.Helper()
	registry := metadatatest.New(t, metadata.Version7)
	check(t, registry.CreateUser(t.Context(), metadata.User{ID: alice}))
	d := &Directory{Registry: registry, Ring: ringOf(t, "a")}
	t.Cleanup(d.Close)
	return d, registry
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// failsWith also checks that the error does not reveal the secret.
func failsWith(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), secret) {
		t.Errorf("got %v, want an error with %q and without the secret", err, text)
	}
}

func add(t *testing.T, d *Directory, name string, kind metadata.TargetType, s Settings) metadata.Target {
	t.Helper()
	added, err := d.Add(t.Context(), name, kind, s)
	check(t, err)
	return added
}

func update(t *testing.T, d *Directory, name string, s Settings) metadata.Target {
	t.Helper()
	updated, err := d.Update(t.Context(), name, s)
	check(t, err)
	return updated
}

func send(t *testing.T, d *Directory, name, body string) error {
	return d.Send(t.Context(), name, Operator, Message{Key: "bucket/key", Body: []byte(body)})
}

func serve(t *testing.T, h http.HandlerFunc) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

// bystander listens on a loopback address that no target lists, and fails the test if it is contacted.
func bystander(t *testing.T) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			t.Errorf("%s was contacted, but is not in the target's URL", l.Addr())
			conn.Close()
		}
	}()
	t.Cleanup(func() { l.Close(); <-done })
	return l.Addr().String()
}

func TestGrants(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	d, registry := newDirectory(t)
	var received atomic.Int32
	url := serve(t, func(http.ResponseWriter, *http.Request) { received.Add(1) })
	add(t, d, "hook", metadata.TargetWebhook, Settings{URL: &url, Users: &[]string{alice}})
	add(t, d, "site", metadata.TargetS3, Settings{URL: &url, Users: &[]string{alice}, Bucket: new("b"), AccessKeyID: new("id"), Secret: new(secret)})
	expect := func(owner string, want error) {
		t.Helper()
		before := received.Load()
		_, granted := d.Granted(ctx, "hook", owner)
		_, byURL := d.WebhookByURL(ctx, url, owner)
		_, s3 := d.S3(ctx, "site", owner)
		for i, err := range []error{granted, byURL, s3, d.Send(ctx, "hook", owner, Message{})} {
			if !errors.Is(err, want) {
				t.Errorf("call %d for %q: got %v, want %v", i, owner, err, want)
			}
		}
		if sent := received.Load() > before; sent != (want == nil) {
			t.Errorf("for %q, sent is %v", owner, sent)
		}
	}
	expect(alice, nil)
	expect(Operator, nil)
	expect("usr-bob", ErrUnknown)
	expect("", ErrUnknown)
	failsWith(t, send(t, d, "site", "x"), "cannot receive notifications")
	_, err := d.S3(ctx, "hook", alice)
	failsWith(t, err, "not s3")

	check(t, registry.DeleteUser(ctx, alice))
	if _, err := d.Update(ctx, "hook", Settings{Users: &[]string{alice}}); !errors.Is(err, metadata.ErrUserNotFound) {
		t.Errorf("granting to a deleted user: %v", err)
	}
	check(t, registry.CreateUser(ctx, metadata.User{ID: alice}))
	expect(alice, ErrUnknown)

	_, denied := d.Granted(ctx, "hook", alice)
	check(t, errors.Join(registry.DeleteTarget(ctx, "hook"), registry.DeleteTarget(ctx, "site")))
	expect(Operator, ErrUnknown)
	if _, absent := d.Granted(ctx, "hook", alice); absent.Error() != denied.Error() {
		t.Errorf("a bucket owner can tell %q from %q", absent, denied)
	}
}

func TestWebhookByURL(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	for name, url := range map[string]string{
		"root": "http://app.test", "basic": "http://u:p@app.test/basic", "one": "http://app.test/one?t=1",
		"a": "http://app.test/two?t=a", "b": "http://app.test/two?t=b",
	} {
		add(t, d, name, metadata.TargetWebhook, Settings{URL: &url})
	}
	for url, want := range map[string]string{
		"http://APP.test/": "root", "https://app.test": "", "http://app.test:81": "", "http://app.test/other": "", "http://app.test?x": "",
		"http://app.test/basic": "basic", "http://u:p@app.test/basic": "basic", "http://u:x@app.test/basic": "",
		"http://app.test/one": "one", "http://app.test/one?t=1": "one", "http://app.test/one?t=2": "",
		"http://app.test/two": "", "http://app.test/two?t=b": "b", "http://app.test@other.test": "", "": "",
	} {
		if got, err := d.WebhookByURL(t.Context(), url, Operator); got.Name != want || errors.Is(err, ErrUnknown) != (want == "") {
			t.Errorf("%s: got %q, %v; want %q", url, got.Name, err, want)
		}
	}
}

func TestResealAndLostKeys(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	d, registry := newDirectory(t)
	var got atomic.Value
	url := serve(t, func(_ http.ResponseWriter, r *http.Request) { got.Store(r.Header.Get("Authorization")) })
	with := func(letters string) *Directory {
		d := &Directory{Registry: registry, Ring: ringOf(t, letters)}
		t.Cleanup(d.Close)
		return d
	}
	add(t, with(""), "open", metadata.TargetWebhook, Settings{URL: &url})
	add(t, d, "old", metadata.TargetWebhook, Settings{URL: &url, Secret: new(secret)})
	add(t, with("x"), "lost", metadata.TargetWebhook, Settings{URL: &url, Secret: new(secret)})
	_, err := with("").Add(ctx, "keyless", metadata.TargetWebhook, Settings{URL: &url, Secret: new(secret)})
	failsWith(t, err, "set sealing_keys")
	failsWith(t, send(t, with("b"), "old", "x"), "not in sealing_keys")

	if n, err := with("ba").Reseal(ctx); n != 1 || !errors.Is(err, sealing.ErrNoKey) {
		t.Errorf("resealed %d, %v", n, err)
	}
	d = with("b")
	if check(t, send(t, d, "old", "x")); got.Load() != "Bearer "+secret {
		t.Errorf("after resealing: %q", got.Load())
	}

	_, err = d.Update(ctx, "lost", Settings{Secret: new("new")})
	failsWith(t, err, "give the URL and the secret again")
	update(t, d, "lost", Settings{URL: &url, Secret: new("new")})
	if check(t, send(t, d, "lost", "x")); got.Load() != "Bearer new" {
		t.Errorf("after replacing lost credentials: %q", got.Load())
	}
	if n, err := d.Reseal(ctx); n != 0 || err != nil {
		t.Errorf("resealed %d, %v", n, err)
	}
}

func TestS3TargetIsOnlyListed(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	url := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet || !strings.Contains(r.Header.Get("Authorization"), "Credential=id/") {
			t.Errorf("%s with %q", r.Method, r.Header.Get("Authorization"))
		}
		switch strings.Trim(r.URL.Path, "/") {
		case "good":
			w.Write([]byte("<ListBucketResult></ListBucketResult>"))
		case "page":
			w.Write([]byte("<html></html>"))
		default:
			http.Error(w, "<Error><Code>NoSuchBucket</Code></Error>", http.StatusNotFound)
		}
	})
	test := func(bucket string) error {
		return d.Test(t.Context(), add(t, d, bucket, metadata.TargetS3, Settings{URL: &url, Bucket: &bucket, AccessKeyID: new("id"), Secret: new(secret)}))
	}
	check(t, test("good"))
	failsWith(t, test("page"), "not from an S3 store")
	failsWith(t, test("absent"), "NoSuchBucket")

	// One client carries the bandwidth limit for all buckets.
	first, _ := d.S3(t.Context(), "good", Operator)
	update(t, d, "good", Settings{Users: &[]string{alice}})
	second, _ := d.S3(t.Context(), "good", alice)
	update(t, d, "good", Settings{Bandwidth: new(int64(1 << 20))})
	if third, err := d.S3(t.Context(), "good", alice); err != nil || first != second || second == third {
		t.Errorf("clients %p, %p and %p: %v", first, second, third, err)
	}
}
