package main

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/internal/test/testtier"
)

// smallMix does everything, on few keys.
const smallMix = `
keys: {count: 12, hot: 0.5}
mix:
- {do: put, weight: 4, size: 100-9000}
- {do: upload, weight: 2, size: 5000}
- {do: abort, size: 300, part: 100, parallel: 2}
- {do: get, weight: 5}
- {do: range, weight: 2, size: 50-500}
- {do: head}
- {do: list, weight: 2, page: 3}
- {do: delete}
`

func file(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// exchange is a request and the answer of a good store, which is not sent yet.
type exchange struct {
	*httptest.ResponseRecorder
	store       *fakeServer
	kind        string // the method, or what the query makes of it
	method      string
	key, upload string
	before      []byte // what the key held
	earlier     []byte // the last answer to the same URL
}

// plant lets harm change answers, or the store behind them.
func plant(f *fakeServer, harm func(exchange)) {
	answers := map[string][]byte{}
	f.fault = func(w http.ResponseWriter, r *http.Request) bool {
		q := r.URL.Query()
		x := exchange{ResponseRecorder: httptest.NewRecorder(), store: f, kind: r.Method, method: r.Method}
		x.key, x.upload = r.URL.Path, q.Get("upload_id")
		switch {
		case q.Has("prefix"):
			x.kind = "list"
		case x.upload != "":
			x.kind += " upload"
		case r.Header.Get("Range") != "":
			x.kind = "range"
		}
		f.locked(func() { x.before = f.objects[x.key] })
		f.serve(x, r)
		f.locked(func() {
			if x.earlier, answers[r.RequestURI] = answers[r.RequestURI], bytes.Clone(x.Body.Bytes()); x.Code < 300 {
				harm(x)
			}
		})
		maps.Copy(w.Header(), x.Header())
		w.WriteHeader(x.Code)
		w.Write(x.Body.Bytes())
		return true
	}
}

func (x exchange) editPage(edit func([]qsclient.Key) []qsclient.Key) {
	var page qsclient.KeyPage
	if json.NewDecoder(x.Body).Decode(&page); len(page.Keys) > 0 {
		page.Keys = edit(page.Keys)
	}
	json.NewEncoder(x.Body).Encode(page)
}

func (x exchange) undo() {
	if x.before != nil {
		x.store.objects[x.key] = x.before
	}
}

func TestPlantedFaultsAreFound(t *testing.T) {
	testtier.Gate(t)
	var other []byte
	for _, tc := range []struct {
		name, finding, in string
		harm              func(exchange)
	}{
		{"a lost part", report.LostPart, "PUT upload", func(x exchange) { clear(x.store.uploads[x.upload]) }},
		{"one wrong byte", report.WrongBytes, "GET", func(x exchange) { x.Body.Bytes()[x.Body.Len()-1] ^= 1 }},
		{"a stale list", report.StaleList, "list", func(x exchange) {
			if x.earlier != nil {
				x.Body = bytes.NewBuffer(x.earlier)
			}
		}},
		{"a false 404", report.False404, "GET", func(x exchange) { x.Code = http.StatusNotFound }},
		{"an upload that came back", report.FalseHit, "DELETE upload", func(x exchange) { x.store.uploads[x.upload] = map[int][]byte{} }},
		{"a part of another upload in a list", report.ForeignPart, "PUT upload", func(x exchange) { x.store.uploads[x.upload][7] = []byte("other") }},
		{"a part of another upload in an object", report.WrongBytes, "POST upload", func(x exchange) {
			if other == nil {
				other = x.store.objects[x.key]
			}
			x.store.objects[x.key] = other
		}},
		{"a cut body", report.CutBody, "GET", func(x exchange) {
			if strings.HasSuffix(x.key, "/05") {
				x.Body.Truncate(50)
			}
		}},
		{"a cut body with a clean end", report.WrongBytes, "GET", func(x exchange) { x.Body.Truncate(50); x.Header().Del("Content-Length") }},
		{"a duplicate", report.Duplicate, "list", func(x exchange) {
			x.editPage(func(keys []qsclient.Key) []qsclient.Key { return append(keys, keys[len(keys)-1]) })
		}},
		{"an overwritten object that comes back", report.StaleRead, "PUT", exchange.undo},
		{"a deleted object that comes back", report.FalseHit, "DELETE", exchange.undo},
		{"a page that skips a key", report.SkippedKey, "list", func(x exchange) {
			x.editPage(func(keys []qsclient.Key) []qsclient.Key { return keys[1:] })
		}},
		{"a shifted range", report.WrongBytes, "range", func(x exchange) { x.Body.WriteByte(x.Body.Next(1)[0]) }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := &fakeServer{}
			plant(f, func(x exchange) {
				if x.kind == tc.in {
					tc.harm(x)
				}
			})
			status, r, stderr := partload(t, startFake(t, f), "--workload", file(t, smallMix), "--ops", "300", "--clients", "1", "--retries", "2", "--slo", "rate<0")
			if status != 1 || r.Findings[tc.finding] == 0 {
				t.Errorf("status %d, findings %v, stderr %q; want status 1 and %s", status, r.Findings, stderr, tc.finding)
			}
		})
	}
}

// Clients race for the same keys, and some writes take effect although they fail.
func TestAGoodStoreIsNotAccused(t *testing.T) {
	f := &fakeServer{}
	plant(f, func(x exchange) {
		if f.faults.Add(1)%40 == 0 {
			x.Code = http.StatusServiceUnavailable
		}
	})
	status, r, stderr := partload(t, startFake(t, f), "--workload", file(t, smallMix), "--ops", "2000", "--clients", "16", "--verify")
	if status != 0 || r.Ledger.Ambiguous == 0 || r.Ledger.Verified+r.Ledger.Superseded != r.Ledger.Acknowledged {
		t.Errorf("status %d, %v, ledger %+v, stderr %q", status, r.Details(), r.Ledger, stderr)
	}
}
