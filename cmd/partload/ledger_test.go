package main

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/internal/test/testrand"
)

func verify(t *testing.T, path string, args ...string) (int, report.Verification, string) {
	t.Helper()
	return command[report.Verification](t, append([]string{"verify", "--ledger", path, "--retries", "0"}, args...)...)
}

// written returns a store and the ledger of two runs on it: objects, and an open upload.
func written(t *testing.T) (f *fakeServer, address, path string) {
	t.Helper()
	f, path = &fakeServer{}, file(t, "")
	address = startFake(t, f)
	for _, args := range [][]string{{"--workload", file(t, smallMix), "--ops", "100"}, {"--workload", "put", "--part-size", "10", "--ops", "3"}} {
		if status, _, stderr := partload(t, address, append(args, "--ledger", path, "--clients", "1")...); status != 0 {
			t.Fatal(stderr)
		}
	}
	return f, address, path
}

func TestVerifyTellsWhatHappenedSince(t *testing.T) {
	for name, tc := range map[string]struct {
		want report.Harm
		harm func(f *fakeServer, key, upload string)
	}{
		"nothing":      {report.Harm{}, func(*fakeServer, string, string) {}},
		"object gone":  {report.Harm{Lost: 1}, func(f *fakeServer, key, _ string) { delete(f.objects, key) }},
		"byte flipped": {report.Harm{Wrong: 1}, func(f *fakeServer, key, _ string) { f.objects[key][7] ^= 1 }},
		"key made up":  {report.Harm{Wrong: 1}, func(f *fakeServer, key, _ string) { f.objects[key+"x"] = nil }},
		"upload gone":  {report.Harm{Lost: 1}, func(f *fakeServer, _, id string) { delete(f.uploads, id) }},
		"part gone":    {report.Harm{Lost: 1}, func(f *fakeServer, _, id string) { delete(f.uploads[id], 0) }},
		"part changed": {report.Harm{Lost: 1}, func(f *fakeServer, _, id string) { f.uploads[id][0][0] ^= 1 }},
		"upload back":  {report.Harm{Wrong: 1}, func(f *fakeServer, _, _ string) { f.uploads[fmt.Sprintf("%032x", 1)] = nil }},
	} {
		t.Run(name, func(t *testing.T) {
			f, _, path := written(t)
			f.locked(func() { tc.harm(f, slices.Sorted(maps.Keys(f.objects))[0], slices.Sorted(maps.Keys(f.uploads))[0]) })
			status, v, stderr := verify(t, path)
			if v.Harm != tc.want || (status == 0) != (name == "nothing") || v.Verified == 0 {
				t.Errorf("status %d, %+v, stderr %q; want %+v", status, v, stderr, tc.want)
			}
		})
	}
}

func TestVerifyAsksEveryNode(t *testing.T) {
	f, good, path := written(t)
	status, v, _ := verify(t, path, "--endpoint", good, "--endpoint", startFake(t, &fakeServer{}))
	if want := (report.Harm{False404: int64(len(f.objects) + len(f.uploads))}); status != 1 || v.Harm != want {
		t.Errorf("with a node that has nothing: status %d, %+v, want %+v", status, v.Harm, want)
	}
	mute := &fakeServer{fault: func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) }}
	status, v, _ = verify(t, path, "--endpoint", good, "--endpoint", startFake(t, mute))
	if status != 1 || v.Unreadable == 0 || v.Verified != 0 || v.Harm != (report.Harm{}) {
		t.Errorf("with a node that says nothing: status %d, %+v", status, v)
	}
}

// A store may list a part whose bytes it has lost.
func TestCompletingReadsThePartsOfOpenUploads(t *testing.T) {
	for name, tc := range map[string]struct {
		size   string
		harm   func(exchange)
		want   report.Harm
		listed int64 // of three parts, afterwards
	}{
		"large parts": {"4MiB", func(exchange) {}, report.Harm{}, 0},
		"small parts": {"10", func(exchange) {}, report.Harm{}, 2},
		"other bytes": {"4MiB", func(x exchange) { x.store.objects[x.key][5<<20] ^= 1 }, report.Harm{Wrong: 1}, 3},
		"no bytes":    {"10", func(x exchange) { delete(x.store.objects, x.key) }, report.Harm{Lost: 1}, 3},
		"invalid part": {"10", func(x exchange) {
			x.Code, x.Body = http.StatusBadRequest, bytes.NewBufferString(`{"code": "InvalidPart"}`)
		}, report.Harm{Lost: 1}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			f, path := &fakeServer{}, file(t, "")
			plant(f, func(x exchange) {
				if x.kind == "POST upload" {
					tc.harm(x)
				}
			})
			partload(t, startFake(t, f), "--workload", "put", "--part-size", tc.size, "--ops", "4", "--clients", "1", "--ledger", path)
			if status, v, stderr := verify(t, path); status != 0 || v.Listed != 3 {
				t.Fatalf("by the listing: status %d, %+v, stderr %q", status, v, stderr)
			}
			good := tc.want == report.Harm{}
			if status, v, stderr := verify(t, path, "--complete"); v.Harm != tc.want || v.Listed != tc.listed || (status == 0) != good {
				t.Errorf("status %d, %+v, stderr %q", status, v, stderr)
			}
			if status, v, stderr := verify(t, path); good && (status != 0 || v.Bytes == 0) {
				t.Errorf("the ledger is not true afterwards: %+v, %s", v, stderr)
			}
		})
	}
}

func TestCleanDeletesOnlyWhatTheLedgerNames(t *testing.T) {
	f, _, path := written(t)
	f.locked(func() { f.objects["/partload/partload/theirs"] = nil })
	if status, _, stderr := command[any](t, "clean", "--ledger", path); status != 0 || len(f.objects) != 1 || len(f.uploads) != 0 {
		t.Errorf("status %d, %d objects and %d uploads left, stderr %q", status, len(f.objects), len(f.uploads), stderr)
	}
	if status, _, stderr := verify(t, path); status != 0 {
		t.Errorf("the ledger is not true afterwards: %s", stderr)
	}
}

func TestTheLedgerSurvivesSIGKILL(t *testing.T) {
	f, path, rng, requests := &fakeServer{}, file(t, ""), testrand.New(t), make(chan struct{})
	f.fault = func(http.ResponseWriter, *http.Request) bool {
		select {
		case requests <- struct{}{}:
		default:
		}
		return false
	}
	address := startFake(t, f)
	for range 4 {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "--endpoint", address, "--access-key-id", "ID", "--secret-access-key", "secret",
			"--workload", file(t, smallMix), "--ledger", path, "--duration", "5m")
		cmd.Env, cmd.Stderr = append(os.Environ(), asProgram+"=1"), os.Stderr
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		for range 30 + rng.IntN(200) {
			select {
			case <-requests:
			case <-time.After(2 * time.Minute):
				t.Fatal("no requests")
			}
		}
		cmd.Process.Kill()
		cmd.Wait()
		if status, v, stderr := verify(t, path); status != 0 || v.Verified == 0 {
			t.Fatalf("status %d, %+v, stderr %q", status, v, stderr)
		}
	}
}
