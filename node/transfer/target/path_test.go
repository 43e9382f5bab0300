package target

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

// upgrading is a registry whose version a test can raise.
type upgrading struct {
	*metadatatest.Registry
	version metadata.Version
}

func (r *upgrading) Knows(v metadata.Version) bool { return v <= r.version }

func TestThePathIsEncryptedAfterTheUpgrade(t *testing.T) {
	t.Parallel()
	const path = "/services/a%2Fb/" + secret
	ctx, registry := t.Context(), &upgrading{metadatatest.New(t, metadata.Known), metadata.Version11}
	d, keyless := &Directory{Registry: registry, Ring: ringOf(t, "a")}, &Directory{Registry: registry}
	t.Cleanup(d.Close)
	requests := make(chan string, 1)
	origin := serve(t, func(_ http.ResponseWriter, r *http.Request) { requests <- r.RequestURI })
	expect := func(name, storedURL, request string) {
		t.Helper()
		stored, err := registry.Target(ctx, name)
		if check(t, err); stored.URL != storedURL || PublicURL(stored) != origin {
			t.Errorf("%s is stored as %s, and shown as %s", name, stored.URL, PublicURL(stored))
		}
		check(t, d.Test(ctx, stored))
		if got := <-requests; got != request {
			t.Errorf("%s was sent to %s", name, got)
		}
		if found, err := d.WebhookByURL(ctx, origin+request, Operator); err != nil || found.Name != name {
			t.Errorf("the URL of %s selects %q: %v", name, found.Name, err)
		}
	}
	shared := func() bool { return true }
	configured := Webhook{Name: "old", URL: origin + path + "?q=1"}
	_, err := d.EnsureWebhook(ctx, configured)
	check(t, errors.Join(err, d.SealPaths(ctx, shared)))
	update(t, d, "old", Settings{Secret: new("")})
	expect("old", origin+path, path+"?q=1") // where release 0.7 looks for it

	registry.version = metadata.Version12
	_, err = d.EnsureWebhook(ctx, configured)
	check(t, errors.Join(err, keyless.SealPaths(ctx, shared)))
	failsWith(t, d.SealPaths(ctx, func() bool { return false }), "another key")
	add(t, keyless, "keyless", metadata.TargetWebhook, Settings{URL: new(origin + "/keyless")})
	add(t, d, "new", metadata.TargetWebhook, Settings{URL: new(origin + "/new")})
	expect("old", origin+path, path+"?q=1")
	expect("keyless", origin+"/keyless", "/keyless")
	expect("new", origin, "/new")

	check(t, d.SealPaths(ctx, shared))
	update(t, d, "old", Settings{OnFull: new("block")})
	expect("old", origin, path+"?q=1")
	expect("keyless", origin, "/keyless")
	_, err = d.EnsureWebhook(ctx, configured)
	check(t, err)
	if _, err := d.WebhookByURL(ctx, origin, Operator); !errors.Is(err, ErrUnknown) {
		t.Errorf("a URL without its path: %v", err)
	}
	update(t, d, "new", Settings{URL: &origin})
	expect("new", origin, "/")
}

func TestErrorsDoNotRepeatThePath(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	url := serve(t, func(w http.ResponseWriter, r *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nnot a header %s %s %s\r\n\r\n", r.RequestURI, r.URL.Path, strings.Split(r.URL.Path, "/")[2])
	})
	url += "/T%41/" + secret
	add(t, d, "hook", "webhook", Settings{URL: &url})
	failsWith(t, send(t, d, "hook", ""), "not a header [redacted] [redacted] [redacted]")
}
