package admin

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

func verifyClient(t *testing.T, h http.Handler) *Client {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	c, err := NewClient(server.URL, "token")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func verifying(f func(context.Context, VerifyObserver) error) http.Handler {
	return NewHandler(Config{Access: Access{Token: "token"}, Verify: func(ctx context.Context, _ VerifyRequest, o VerifyObserver) (VerifyReport, error) {
		return VerifyReport{}, f(ctx, o)
	}})
}

func TestVerifyStreamWithoutAReportIsAnError(t *testing.T) {
	q := VerifyRequest{Bucket: "b", Target: "t"}
	for _, body := range []string{"", "<html>", `{"progress":{}}` + "\n", `{"report":{"result":"equal"`} {
		c := verifyClient(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, body) }))
		if _, err := c.VerifyBucket(t.Context(), q, VerifyObserver{}); !errors.Is(err, ErrUnavailable) {
			t.Errorf("%q: %v", body, err)
		}
	}

	const key = "not UTF-8: \xff\n"
	c := verifyClient(t, verifying(func(_ context.Context, o VerifyObserver) error {
		return errors.Join(o.Found(VerifyFinding{Key: key}), ErrTargetFailed)
	}))
	var got string
	_, err := c.VerifyBucket(t.Context(), q, VerifyObserver{Found: func(f VerifyFinding) error { got = f.Key; return nil }})
	if got != key || !errors.Is(err, ErrRefused) {
		t.Errorf("a failure after a finding: %q, %v", got, err)
	}
}

func TestVerifyShowsProgressAndEndsWithItsClient(t *testing.T) {
	ended := make(chan struct{})
	c := verifyClient(t, verifying(func(ctx context.Context, o VerifyObserver) error {
		defer close(ended)
		o.Progress(VerifyProgress{Here: 7})
		<-ctx.Done()
		return ctx.Err()
	}))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := c.VerifyBucket(ctx, VerifyRequest{Bucket: "b", Target: "t"}, VerifyObserver{Progress: func(p VerifyProgress) {
		if p.Here == 7 {
			cancel()
		}
	}})
	if !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	<-ended
}
