package server_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/server"
)

func verifyClient(t *testing.T, h http.Handler) *admin.Client {
	listener := httptest.NewServer(h)
	t.Cleanup(listener.Close)
	c, err := admin.NewClient(listener.URL, "token")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func verifying(f func(context.Context, admin.VerifyObserver) error) http.Handler {
	verify := func(ctx context.Context, _ admin.VerifyRequest, o admin.VerifyObserver) (admin.VerifyReport, error) {
		return admin.VerifyReport{}, f(ctx, o)
	}
	return server.New(server.Config{Access: server.Access{Token: "token"}, Endpoints: []admin.Binding{admin.HandleVerify(verify)}})
}

func TestVerifyStreamWithoutAReportIsAnError(t *testing.T) {
	q := admin.VerifyRequest{Bucket: "b", Target: "t"}
	for _, body := range []string{"", "<html>", `{"progress":{}}` + "\n", `{"report":{"result":"equal"`} {
		c := verifyClient(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, body) }))
		if _, err := c.VerifyBucket(t.Context(), q, admin.VerifyObserver{}); !errors.Is(err, admin.ErrUnavailable) {
			t.Errorf("%q: %v", body, err)
		}
	}

	const key = "not UTF-8: \xff\n"
	c := verifyClient(t, verifying(func(_ context.Context, o admin.VerifyObserver) error {
		return errors.Join(o.Found(admin.VerifyFinding{Key: key}), admin.ErrTargetFailed)
	}))
	var got string
	_, err := c.VerifyBucket(t.Context(), q, admin.VerifyObserver{Found: func(f admin.VerifyFinding) error { got = f.Key; return nil }})
	if got != key || !errors.Is(err, admin.ErrRefused) {
		t.Errorf("a failure after a finding: %q, %v", got, err)
	}
}

func TestVerifyShowsProgressAndEndsWithItsClient(t *testing.T) {
	ended := make(chan struct{})
	c := verifyClient(t, verifying(func(ctx context.Context, o admin.VerifyObserver) error {
		defer close(ended)
		o.Progress(admin.VerifyProgress{Here: 7})
		<-ctx.Done()
		return ctx.Err()
	}))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := c.VerifyBucket(ctx, admin.VerifyRequest{Bucket: "b", Target: "t"}, admin.VerifyObserver{Progress: func(p admin.VerifyProgress) {
		if p.Here == 7 {
			cancel()
		}
	}})
	if !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	<-ended
}
