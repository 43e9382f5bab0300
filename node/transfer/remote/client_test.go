package remote

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func serve(t *testing.T, stall time.Duration, h http.HandlerFunc) *Client {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	c, err := New(Config{Endpoint: s.URL, Bucket: "b", AccessKeyID: "id", Secret: "secret", Stall: stall})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestKeysReachTheWireUnchanged(t *testing.T) {
	c := serve(t, 0, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.RequestURI) })
	for key, want := range map[string]string{
		"": "/b", "a//b": "/b/a//b", "../x": "/b/../x", "/": "/b//", ".": "/b/.", "dir/": "/b/dir/",
		"a+b c": "/b/a%2Bb%20c", "%2F": "/b/%252F", "\x01\n": "/b/%01%0A", "é?#*~": "/b/%C3%A9%3F%23%2A~",
	} {
		resp, err := c.Do(t.Context(), Request{Method: http.MethodGet, Key: key})
		if err != nil {
			t.Fatal(err)
		}
		got, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if string(got) != want {
			t.Errorf("key %q was sent as %s, want %s", key, got, want)
		}
	}
}

func TestErrorResponses(t *testing.T) {
	c := serve(t, 0, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/b/moved":
			http.Redirect(w, r, "/b/elsewhere", http.StatusTemporaryRedirect)
		case "/b/late":
			io.WriteString(w, "  \n<?xml version=\"1.0\"?><Error><Code>InternalError</Code><Message>a\nb</Message></Error>")
		default:
			t.Errorf("unexpected request for %s", r.URL)
		}
	})
	if err := c.XML(t.Context(), Request{Method: http.MethodGet, Key: "moved"}, nil); Status(err) != http.StatusTemporaryRedirect {
		t.Errorf("redirect: %v", err)
	}
	if err := c.XML(t.Context(), Request{Method: http.MethodPost, Key: "late"}, nil); Code(err) != "InternalError" || err.Error() != "200 InternalError: a b" {
		t.Errorf("error inside a 200: %v", err)
	}
}

func TestStalledStore(t *testing.T) {
	c := serve(t, 20*time.Millisecond, func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		if r.URL.Path == "/b/body" {
			w.(http.Flusher).Flush()
		}
		<-r.Context().Done()
	})
	for _, key := range []string{"headers", "body"} {
		err := c.XML(t.Context(), Request{Method: http.MethodPut, Key: key, Body: strings.NewReader("x"), Size: 1}, nil)
		if !errors.Is(err, ErrStalled) {
			t.Errorf("%s: %v", key, err)
		}
	}
}

func TestPacerKeepsTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, start := newPacer(1000), time.Now()
		for range 100 {
			p.Spend(t.Context(), 50)
		}
		if got := time.Since(start); got != 5*time.Second-burst {
			t.Errorf("5,000 bytes at 1,000 a second took %v", got)
		}
	})
}

func TestListings(t *testing.T) {
	var document string
	c := serve(t, 0, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, document) })

	document = `<ListVersionsResult><Name>b</Name><IsTruncated>true</IsTruncated><NextKeyMarker>b%2B[x]</NextKeyMarker><NextVersionIdMarker>1</NextVersionIdMarker>
		<Version><Key>a+%01</Key><VersionId>3</VersionId><IsLatest>true</IsLatest><ETag>"e"</ETag><Size>7</Size></Version>
		<DeleteMarker><Key>a+%01</Key><VersionId>2</VersionId></DeleteMarker>
		<Version><Key>b%2B</Key><VersionId>1</VersionId></Version><EncodingType>url</EncodingType></ListVersionsResult>`
	page, err := c.ListVersions(t.Context(), "", "")
	got := fmt.Sprint(err, " ", page.NextKey, " ", page.NextVersion)
	for _, e := range page.Entries {
		got += fmt.Sprintf("|%q %s %t %s %d", e.Key, e.VersionID, e.DeleteMarker, e.ETag, e.Size)
	}
	if want := `<nil> b+[x] 1|"a \x01" 3 false e 7|"a \x01" 2 true  0|"b+" 1 false  0`; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if _, err := c.ListVersions(t.Context(), page.NextKey, page.NextVersion); !errors.Is(err, ErrOrder) {
		t.Errorf("a listing that does not advance: %v", err)
	}

	document = `<ListBucketResult><Contents><Key>a+%</Key></Contents></ListBucketResult>`
	if page, err := c.List(t.Context(), "", ""); err != nil || page.Entries[0].Key != "a+%" {
		t.Errorf("a store that ignores encoding-type: %v, %v", page, err)
	}
	if _, err := c.List(t.Context(), "", "b"); !errors.Is(err, ErrOrder) {
		t.Errorf("a store that ignores start-after: %v", err)
	}
	if _, err := c.ListVersions(t.Context(), "", ""); !errors.Is(err, ErrMalformed) {
		t.Errorf("a store that ignores ?versions: %v", err)
	}
	document = `<html>Welcome</html>`
	if _, err := c.List(t.Context(), "", ""); !errors.Is(err, ErrMalformed) {
		t.Errorf("a web server: %v", err)
	}
}

func TestInvalidEndpoints(t *testing.T) {
	for _, endpoint := range []string{"", "host:9000", "ftp://host", "http://", "http://host/bucket", "http://id:hidden@host", "http://host?x"} {
		_, err := New(Config{Endpoint: endpoint, Bucket: "b", AccessKeyID: "id", Secret: "secret"})
		if err == nil || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%q: %v", endpoint, err)
		}
	}
}
