package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/hostile"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Whatever text gets into the log, a record is one line, and a terminal shows all of it.
func TestTheLogObeysNobody(t *testing.T) {
	for _, form := range []string{"text", "json"} {
		for aim, text := range hostile.Texts {
			var b bytes.Buffer
			newLogger(&b, form, slog.LevelInfo).With("name", text).Warn("refuse "+text, "key", text, "err", errors.New(text), "all", []string{text})
			if err := hostile.Harm(b.String()); err != nil || strings.Count(b.String(), "\n") != 1 {
				t.Errorf("%s, %s: %v\n%s", form, aim, err, b.String())
			}
			var record struct{ Key string }
			if form != "json" {
				continue
			}
			if err := json.Unmarshal(b.Bytes(), &record); err != nil || record.Key != text && utf8.ValidString(text) {
				t.Errorf("%s: %v, the key %q is read as %q", aim, err, text, record.Key)
			}
		}
	}
}

func TestConfigCheckObeysNobody(t *testing.T) {
	for aim, text := range hostile.Texts {
		for _, args := range [][]string{{"--name", text, "--zone", text}, {"--scheme", text, "--seeds", text, "--drain-timeout", text}, {text}} {
			_, stdout, stderr := partd(t, append(required(), "PARTSTORE_ADVERTISE="+text, "PARTSTORE_"+text+"=1"), append([]string{"config", "check"}, args...)...)
			if err := errors.Join(hostile.Harm(stdout), hostile.Harm(stderr)); err != nil {
				t.Errorf("%s, %q: %v", aim, args, err)
			}
		}
	}
}

// A cluster gets hostile texts wherever clients put text; then everything it says is read.
func TestNothingThatAClusterSaysObeysAClient(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "starts a cluster")
	d, ready := startDev(t, t.TempDir(), "--nodes", "2", "--scheme", "1+1", "--log-level", "debug")
	client := &qsclient.Client{Endpoint: ready.Nodes[0].Endpoint, AccessKeyID: ready.AccessKeyID, SecretAccessKey: ready.Secret, HTTP: http.DefaultClient}
	const bucket = "photos"
	if err := client.CreateBucket(t.Context(), bucket); err != nil {
		t.Fatal(err)
	}
	uploads := map[layout.UploadID]string{}
	for aim, text := range hostile.Texts {
		if id, err := client.Initiate(t.Context(), bucket, text); err == nil {
			upload, err := layout.ParseUploadID(id)
			if err != nil {
				t.Fatal(err)
			}
			uploads[upload] = text
		} else if utf8.ValidString(text) {
			t.Errorf("%s: %v", aim, err)
		}
		for _, r := range requests(bucket, text) {
			resp, err := client.Do(t.Context(), r)
			if err != nil {
				continue // Go's client sends no such thing
			}
			for name, values := range resp.Header {
				if err := hostile.Harm(strings.Join(values, " ")); err != nil {
					t.Errorf("%s: header %s of the answer: %v", aim, name, err)
				}
			}
			resp.Body.Close()
		}
		stranger := *client
		stranger.AccessKeyID = text
		if err := stranger.CreateBucket(t.Context(), bucket); err == nil {
			t.Errorf("%s: let in", aim)
		}
	}

	for _, node := range ready.Nodes {
		if err := hostile.Harm(get(t, node.Admin+"/metrics", "text/plain")); err != nil {
			t.Errorf("metrics: %v", err)
		}
		var list struct{ Uploads []struct{ Key string } }
		if err := json.Unmarshal([]byte(get(t, node.Admin+"/v1/uploads?bucket="+bucket, "application/json")), &list); err != nil || len(list.Uploads) != len(uploads) {
			t.Errorf("%d of %d uploads are listed, %v", len(list.Uploads), len(uploads), err)
		}
		for _, route := range []string{"status", "nodes", "events", "users", "keys", "domains"} {
			get(t, node.Admin+"/v1/"+route, "application/json")
		}
		for aim, text := range hostile.Texts {
			for _, route := range []string{"/v1/object?bucket=photos&key=", "/v1/uploads?limit=", "/v1/"} {
				if answer := get(t, node.Admin+route+url.QueryEscape(text), "application/json"); !json.Valid([]byte(answer)) {
					t.Errorf("%s: %s answers %q", aim, route, answer)
				}
			}
		}
	}
	operator, err := admin.NewClient(ready.Nodes[0].Admin, "")
	if err != nil {
		t.Fatal(err)
	}
	for upload, text := range uploads {
		if err := operator.AbortUpload(t.Context(), metadata.UploadRef{Bucket: bucket, Key: text, ID: upload}); err != nil {
			t.Error(err)
		}
	}
	for _, text := range hostile.Texts {
		d.say(strings.NewReplacer("\n", " ", "\r", " ").Replace(text), "error")
	}
	d.end()
	if err := hostile.Harm(d.stderr.String()); err != nil {
		t.Errorf("log: %v", err)
	}
	if !strings.Contains(d.stderr.String(), "forged") {
		t.Error("no text of a client was logged")
	}
}

// requests have text in each place where clients put any.
func requests(bucket, text string) []qsclient.Request {
	var form bytes.Buffer
	w := multipart.NewWriter(&form)
	w.WriteField("key", text+"${filename}")
	w.WriteField("redirect", "http://127.0.0.1/"+text)
	file, _ := w.CreateFormFile("file", text)
	io.WriteString(file, "x")
	w.Close()
	domain, _ := json.Marshal(map[string]string{"domain": text, "type": text})
	return []qsclient.Request{
		{Method: http.MethodPost, Bucket: bucket, Header: http.Header{"Content-Type": {w.FormDataContentType()}}, Body: &form, Size: int64(form.Len())},
		{Method: http.MethodPut, Bucket: url.PathEscape(text)},
		{Method: http.MethodPut, Bucket: bucket, Key: text, Header: http.Header{"Content-Type": {text}, "X-Qs-Meta-Name": {text}, "User-Agent": {text}, "Referer": {text}}, Body: strings.NewReader("x"), Size: 1},
		{Method: http.MethodGet, Bucket: bucket, Key: text, Header: http.Header{"Range": {text}, "If-Modified-Since": {text}, "X-Forwarded-For": {text}}},
		{Method: http.MethodGet, Bucket: bucket, Key: text, Query: url.Values{"response-content-disposition": {text}, "upload_id": {text}}},
		{Method: http.MethodPut, Bucket: bucket, Key: text, Query: url.Values{"part_number": {text}, "upload_id": {text}}, Body: strings.NewReader("x"), Size: 1},
		{Method: http.MethodPut, Bucket: bucket, Key: "copy", Header: http.Header{"X-Qs-Copy-Source": {"/" + bucket + "/" + url.PathEscape(text)}}},
		{Method: http.MethodPut, Bucket: bucket, Query: url.Values{"cname": {""}}, Body: bytes.NewReader(domain), Size: int64(len(domain))},
	}
}

// get returns the body of an answer of the operator API, which has to be of that type.
func get(t *testing.T, url, contentType string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if got := resp.Header.Get("Content-Type"); err != nil || !strings.HasPrefix(got, contentType) {
		t.Errorf("GET %s: %s, %v, want %s", url, got, err, contentType)
	}
	return string(b)
}
