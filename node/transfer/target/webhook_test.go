package target

import (
	"context"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestWebhookRequest(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	requests := make(chan string, 1)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests <- fmt.Sprint(r.Method, " ", r.RequestURI, r.Header["Content-Type"], r.Header["Authorization"], r.Header["Idempotency-Key"], string(body))
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	expect := func(want string) {
		t.Helper()
		check(t, send(t, d, "hook", "{}"))
		if got := <-requests; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	add(t, d, "hook", "webhook", Settings{URL: new(server.URL + "/a%2Fb?t=" + secret), Secret: new("token")})
	failsWith(t, send(t, d, "hook", "{}"), "certificate")
	update(t, d, "hook", Settings{CA: new(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))})
	expect("POST /a%2Fb?t=" + secret + "[application/json] [Bearer token] []{}")
	hook := update(t, d, "hook", Settings{URL: new(strings.Replace(server.URL, "//", "//u:p@", 1))})
	expect("POST /[application/json] [Basic dTpw] []{}")

	check(t, d.Test(t.Context(), hook))
	if got := <-requests; !strings.Contains(got, `"Event":"s3:TestEvent"`) {
		t.Errorf("test message: %s", got)
	}
}

func TestWebhookTokensWithAScheme(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	headers := make(chan string, 1)
	add(t, d, "hook", "webhook", Settings{URL: new(serve(t, func(_ http.ResponseWriter, r *http.Request) { headers <- r.Header.Get("Authorization") }))})
	for token, added := range map[string]string{
		"Bearer x": "", "Splunk x": "", "Bearer two words": "", "Token id=1, key=2": "", "x": "Bearer ", "a long passphrase": "Bearer ",
	} {
		update(t, d, "hook", Settings{Secret: &token})
		check(t, send(t, d, "hook", "{}"))
		if got := <-headers; got != added+token {
			t.Errorf("%q is sent as %q", token, got)
		}
	}
	failsWith(t, (&credentials{Secret: "Splunk " + secret}).redact(errors.New("bad token "+secret)), "bad token [redacted]")
}

func TestWebhookStatuses(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	elsewhere := bystander(t)
	url := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		status, _ := strconv.Atoi(string(body))
		w.Header().Set("Location", "http://"+elsewhere)
		w.WriteHeader(status)
		for { // an endless body
			if _, err := io.WriteString(w, r.Header.Get("Authorization")); err != nil {
				return
			}
		}
	})
	add(t, d, "hook", "webhook", Settings{Secret: new(secret), URL: &url})
	for _, status := range []string{"200", "202", "204"} {
		check(t, send(t, d, "hook", status))
	}
	for status, rejected := range map[string]bool{"301": false, "302": false, "307": false, "308": false, "400": true, "401": false, "404": false, "413": true, "422": true, "429": false, "500": false} {
		err := send(t, d, "hook", status)
		if failsWith(t, err, status); errors.Is(err, ErrRejected) != rejected {
			t.Errorf("%s: %v", status, err)
		}
	}
}

// Go never uses a proxy for loopback addresses, so no request could show this.
func TestWebhookHasNoProxy(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	c, err := d.client(add(t, d, "hook", "webhook", Settings{URL: new("http://app.test")}))
	if check(t, err); c.sender.(*webhook).transport.Proxy != nil {
		t.Error("the transport has a proxy")
	}
}

func TestErrorsDoNotRepeatCredentials(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	url := serve(t, func(w http.ResponseWriter, r *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nnot a header %s %s %s\r\n\r\n", r.RequestURI, r.URL.Query().Get("t"), r.Header.Get("Authorization"))
	})
	url += "?v=1&t=" + secret
	add(t, d, "hook", "webhook", Settings{URL: &url, Username: new("u"), Secret: new("password")})
	err := send(t, d, "hook", "")
	if failsWith(t, err, "not a header /?[redacted] [redacted] Basic [redacted]"); strings.Contains(fmt.Sprint(err), base64.StdEncoding.EncodeToString([]byte("u:password"))) {
		t.Error(err)
	}
}

func TestSilentWebhookTimesOut(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	add(t, d, "hook", "webhook", Settings{URL: new(serve(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))})
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	failsWith(t, d.Send(ctx, "hook", Operator, Message{}), "no acknowledgement")
}
