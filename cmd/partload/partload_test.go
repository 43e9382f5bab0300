package main

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/cmd/partload/load/report"
)

// asProgram, in its environment, makes the test program partload.
const asProgram = "PARTLOAD_TEST_AS_PROGRAM"

// TestMain fails if goroutines outlive the tests. The exception is the goroutine in which net/http waits half a
// second before it closes a connection after the last response.
func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
	}
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("net/http.(*conn).closeWriteAndWait"))
}

// partload runs a command line against a server and returns its report.
func partload(t *testing.T, url string, args ...string) (status int, r report.Report, stderr string) {
	t.Helper()
	return command[report.Report](t, append([]string{"--endpoint", url, "--seed", "1"}, args...)...)
}

// command runs any command line and returns what it prints as JSON.
func command[T any](t *testing.T, args ...string) (status int, r T, stderr string) {
	t.Helper()
	env := func(name string) string {
		return map[string]string{"PARTSTORE_ACCESS_KEY_ID": "ID", "PARTSTORE_SECRET_ACCESS_KEY": "hidden-secret"}[name]
	}
	var out, errOut bytes.Buffer
	args = append(args, "-o", "json")
	status = run(t.Context(), args, &out, &errOut, env)
	if strings.Contains(out.String()+errOut.String(), "hidden-secret") {
		t.Error("the secret was printed")
	}
	if out.Len() > 0 {
		if err := json.Unmarshal(out.Bytes(), &r); err != nil {
			t.Fatalf("report: %v\n%s", err, out.String())
		}
	}
	return status, r, errOut.String()
}

func TestEveryWorkloadPassesOnAGoodServer(t *testing.T) {
	for _, name := range load.Classic() {
		t.Run(name, func(t *testing.T) {
			f := &fakeServer{}
			status, r, stderr := partload(t, startFake(t, f), "--workload", name, "--ops", "150", "--clients", "4",
				"--part-size", "0:20,1:20,70000:40,5MiB:1", "--parts", "5")
			if status != 0 || r.Errors != 0 || r.Failed != 0 {
				t.Fatalf("status %d, %d errors, stderr %q", status, r.Errors, stderr)
			}
			var count int64
			for _, o := range r.Operations {
				count += o.Count
			}
			if count < 150 {
				t.Errorf("%d operations, want at least 150", count)
			}
			if len(f.uploads) != 0 || len(f.objects) != 0 {
				t.Errorf("left behind: %d uploads, %d objects", len(f.uploads), len(f.objects))
			}
		})
	}
}

// Every broken promise must be found, named, and make the exit status 1.
func TestBrokenPromisesAreFound(t *testing.T) {
	isList := func(r *http.Request) bool { return r.Method == http.MethodGet && r.URL.Query().Has("upload_id") }
	known := func(r *http.Request) bool {
		return strings.HasPrefix(r.URL.Query().Get("upload_id"), "00000000000000000000000000")
	}
	tests := []struct {
		name string
		kind string
		set  func(f *fakeServer)
	}{
		{"flipped bit", report.WrongBytes, func(f *fakeServer) {
			f.alter = func(b []byte) []byte { b[len(b)/2] ^= 1; return b }
		}},
		{"short body", report.WrongBytes, func(f *fakeServer) { f.alter = func(b []byte) []byte { return b[:len(b)-1] } }},
		{"long body", report.WrongBytes, func(f *fakeServer) { f.alter = func(b []byte) []byte { return append(b, 0) } }},
		{"wrong ETag", report.WrongBytes, func(f *fakeServer) {
			f.fault = func(w http.ResponseWriter, r *http.Request) bool {
				if !r.URL.Query().Has("part_number") || !known(r) {
					return false
				}
				io.Copy(io.Discard, r.Body)
				w.Header().Set("ETag", `"d41d8cd98f00b204e9800998ecf84270"`)
				w.WriteHeader(http.StatusCreated)
				return true
			}
		}},
		{"404 for a known upload", report.False404, func(f *fakeServer) {
			f.fault = func(w http.ResponseWriter, r *http.Request) bool {
				if isList(r) && known(r) && f.faults.Add(-1) >= 0 {
					fail(w, http.StatusNotFound, "upload_not_exists")
					return true
				}
				return false
			}
		}},
		{"404 for a known object", report.False404, func(f *fakeServer) {
			f.fault = func(w http.ResponseWriter, r *http.Request) bool {
				if r.Method == http.MethodGet && r.URL.RawQuery == "" && f.faults.Add(-1) >= 0 {
					fail(w, http.StatusNotFound, "object_not_exists")
					return true
				}
				return false
			}
		}},
		{"answer for an unknown upload", report.FalseHit, func(f *fakeServer) {
			f.fault = func(w http.ResponseWriter, r *http.Request) bool {
				if isList(r) && !known(r) {
					io.WriteString(w, `{"count":0,"object_parts":[]}`)
					return true
				}
				return false
			}
		}},
		{"part missing from the list", report.LostPart, func(f *fakeServer) {
			f.fault = func(w http.ResponseWriter, r *http.Request) bool {
				if isList(r) && known(r) {
					io.WriteString(w, `{"count":0,"object_parts":[]}`)
					return true
				}
				return false
			}
		}},
		{"part missing at complete", report.LostPart, func(f *fakeServer) {
			f.fault = func(w http.ResponseWriter, r *http.Request) bool {
				if r.Method == http.MethodPost && known(r) {
					f.locked(func() { clear(f.uploads[r.URL.Query().Get("upload_id")]) })
					fail(w, http.StatusBadRequest, "invalid_argument")
					return true
				}
				return false
			}
		}},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			f := &fakeServer{}
			tc.set(f)
			f.faults.Store(1)
			status, r, stderr := partload(t, startFake(t, f), "--ops", "60", "--clients", "2", "--part-size", "3000")
			if status != 1 || r.Findings[tc.kind] == 0 {
				t.Fatalf("status %d, findings %v, stderr %q; want status 1 and %s", status, r.Findings, stderr, tc.kind)
			}
			if d := r.FindingDetails[0]; d.Kind != tc.kind || d.Endpoint == "" || d.Operation == "" {
				t.Errorf("finding %+v lacks its circumstances", d)
			}
		})
	}
}

func TestPassingErrorsAreRetriedAndCounted(t *testing.T) {
	set := func(f *fakeServer) {
		f.faults.Store(3)
		f.fault = func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Query().Has("part_number") && f.faults.Add(-1) >= 0 {
				fail(w, http.StatusServiceUnavailable, "service_unavailable")
				return true
			}
			return false
		}
	}
	args := []string{"--workload", "put", "--ops", "20", "--clients", "1", "--part-size", "100"}
	f := &fakeServer{}
	set(f)
	if status, r, stderr := partload(t, startFake(t, f), args...); status != 0 || r.Errors != 3 || r.Operations["put_part"].Errors["503 service_unavailable"] != 3 {
		t.Errorf("status %d, %d errors, stderr %q; want 0 and 3", status, r.Errors, stderr)
	}
	strict := &fakeServer{}
	set(strict)
	if status, _, _ := partload(t, startFake(t, strict), append(args, "--strict")...); status != 1 {
		t.Errorf("--strict: status %d, want 1", status)
	}
}

func TestRefusalEndsTheRun(t *testing.T) {
	f := &fakeServer{fault: func(w http.ResponseWriter, _ *http.Request) bool {
		fail(w, http.StatusUnauthorized, "signature_not_matched")
		return true
	}}
	status, _, stderr := partload(t, startFake(t, f))
	if status != 1 || !strings.Contains(stderr, "signature_not_matched") {
		t.Errorf("status %d, stderr %q; want 1 and the server's code", status, stderr)
	}
}

func TestUsageErrors(t *testing.T) {
	for _, args := range [][]string{
		{"--workload", "nonsense"}, {"--part-size", "5MB"}, {"--part-size", "6GiB"}, {"--part-size", "1:0"}, {"--clients", "0"},
		{"-o", "xml"}, {"--endpoint", "nowhere"}, {"stray"}, {"--unknown"}, {"--parts", "-1"}, {"--range-size", "0"},
		{"--api", "s3", "--payload", "plain"}, {"--payload", "signed"}, {"--drives", "2"},
		{"--rate", "0"}, {"--rate", "NaN"}, {"--slo", "put.p99<80"}, {"--slo", "head.p99<1s"}, {"--nodes", "leader"}, {"--nodes", "any"},
		{"--max-bytes", "0"}, {"--until-stable=5"}, {"--start", "3"}, {"--bucket", "a/b"}, {"--duration", "-1s"},
		{"--report", "r.txt"}, {"--report", "no/such/r.html"}, {"--workload", "logs", "--parts", "3"},
		{"--workload", file(t, "mix: [{do: upload, size: 9MiB, part: 1MiB}]")},
		{"--faults", file(t, "faults: [{at: 1s, do: kill, node: 1, for: 1s}]")},
	} {
		if status, _, stderr := partload(t, "http://127.0.0.1:1", args...); status != 2 || stderr == "" {
			t.Errorf("%q: status %d, stderr %q; want 2 and a reason", args, status, stderr)
		}
	}
}

func TestProcessFigures(t *testing.T) {
	f := &fakeServer{}
	_, r, stderr := partload(t, startFake(t, f), "--workload", "put", "--ops", "5", "--part-size", "10", "--server-pid", strconv.Itoa(os.Getpid()))
	if len(r.Servers) != 1 || r.Servers[0].PeakRSSBytes < 1<<20 {
		t.Errorf("servers %+v, stderr %q", r.Servers, stderr)
	}
	if status, _, _ := partload(t, startFake(t, &fakeServer{}), "--server-pid", "999999999"); status != 1 {
		t.Errorf("unknown process: status %d, want 1", status)
	}
}
