package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/internal/units"
)

const testKey = "PARTSTORE_ACCESS_KEY_ID=ID PARTSTORE_SECRET_ACCESS_KEY=secret"

// summary runs a command line and returns its summary.
func summary(ctx context.Context, line string) (status int, text string) {
	var out strings.Builder
	status = run(ctx, strings.Fields(line+" -o summary"), &out, io.Discard, variables(testKey))
	return status, out.String()
}

func expectText(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			t.Errorf("no match for %q in:\n%s", pattern, text)
		}
	}
}

// firstPart limits a fault to the first upload of a part.
func firstPart(do func(exchange)) func(exchange) {
	return func(x exchange) {
		if x.kind == "PUT upload" && x.store.faults.Add(1) == 1 {
			do(x)
		}
	}
}

var busyOnce = firstPart(func(x exchange) { x.Code = http.StatusServiceUnavailable })

func TestTheVerdictAgreesWithTheExitStatus(t *testing.T) {
	var interrupt func()
	reports := t.TempDir()
	healthy := func(exchange) {}
	busy := func(x exchange) {
		if x.kind == "POST" {
			x.Code = http.StatusServiceUnavailable
		}
	}
	for name, c := range map[string]struct {
		args   string
		harm   func(exchange)
		status int
		want   string
	}{
		"not read":  {"", healthy, 0, `OK: Every operation succeeded.\s+No data was read back.\n$`},
		"read":      {"--workload get", healthy, 0, `OK: .*\s+Every byte that was read back is correct.\n$`},
		"verified":  {"--verify", healthy, 0, `OK: .*\s+Every byte that was read back is correct.\n$`},
		"retried":   {"", busyOnce, 0, `(?s)1 failed request: 1 × 503\n.*OK: 1 request failed, but`},
		"strict":    {"--strict", busyOnce, 1, `FAILED: --strict .* had 1.\n$`},
		"abandoned": {"--retries 0", busyOnce, 0, `(?s)WARNING: 1 operation failed permanently.*add --strict`},
		"nothing":   {"--retries 0", busy, 0, `WARNING: No operation succeeded.\s+12 operations failed`},
		"missed":    {"--slo p99<1us", healthy, 3, `MISSED: Objective missed: p99<1us`},
		"refused":   {"", firstPart(func(x exchange) { x.Code = http.StatusForbidden }), 1, `FAILED: put_part refused.*403`},
		"stopped":   {"", firstPart(func(exchange) { interrupt() }), 1, `FAILED: The run was interrupted.\n$`},
		"lost": {
			"--slo p99<1us", firstPart(func(x exchange) { clear(x.store.uploads[x.upload]) }),
			1, `FAILED: An acknowledged part was lost \(1 × lost_part\)`,
		},
		"unsaved": {"--report " + reports + "/r.json", firstPart(func(exchange) { os.Remove(reports) }), 1, `FAILED: cannot save the report`},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			interrupt = cancel
			f := &fakeServer{}
			plant(f, c.harm)
			status, text := summary(ctx, "--workload upload --clients 1 --ops 12 --parts 1 --part-size 10 --endpoint "+startFake(t, f)+" "+c.args)
			if status != c.status {
				t.Errorf("status %d, want %d", status, c.status)
			}
			expectText(t, text, c.want)
		})
	}
}

func TestASavedReportKeepsAStrictVerdict(t *testing.T) {
	f := &fakeServer{}
	plant(f, busyOnce)
	path := filepath.Join(t.TempDir(), "run.json")
	for _, line := range []string{
		"--workload upload --clients 1 --ops 12 --parts 1 --part-size 10 --strict --report " + path + " --endpoint " + startFake(t, f),
		"report " + path,
	} {
		status, text := summary(t.Context(), line)
		if status != 1 {
			t.Errorf("%s: status %d, want 1", line, status)
		}
		expectText(t, text, `FAILED: --strict .* had 1.\n$`)
	}
}

func TestTheVerdictOfAVerification(t *testing.T) {
	f, good, path := written(t)
	expect := func(args string, want int, patterns ...string) {
		t.Helper()
		status, text := summary(t.Context(), "verify --retries 0 --ledger "+args)
		if status != want {
			t.Errorf("%s: status %d, want %d", args, status, want)
		}
		expectText(t, text, patterns...)
	}
	expect(path, 0, `Not read: +2 parts`, `OK: No acknowledged write is missing.\s+Every byte`)
	expect(file(t, ""), 0, `^WARNING: The ledger has no acknowledged writes`)
	mute := startFake(t, &fakeServer{fault: func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) }})
	otherAPI := refusing(t, "X-Amz-Request-Id", "")
	var stderr strings.Builder
	key := variables("AWS_ACCESS_KEY_ID=ID AWS_SECRET_ACCESS_KEY=secret")
	status := run(t.Context(), []string{"verify", "--ledger", path, "--endpoint", otherAPI}, io.Discard, &stderr, key)
	if status != 1 || !strings.Contains(stderr.String(), "serves the s3 API") {
		t.Errorf("through the other API: status %d, %s", status, &stderr)
	}
	expect(path+" --endpoint "+good+","+mute, 1, `Verified: +0 objects read`, `FAILED: \d+ items could not be read`)
	f.locked(func() { clear(f.objects) })
	expect(path, 1, `FAILED: An acknowledged object was lost`)
	summary(t.Context(), "clean --ledger "+path)
	expect(path, 0, `OK: .*\s+No data was read back`)
}

func TestTotalsEqualWhatTheServerCounted(t *testing.T) {
	const partSize = 256 << 10
	var requests, parts, sent int64
	f := &fakeServer{}
	plant(f, func(x exchange) {
		switch {
		case x.kind == "PUT": // the bucket is created before the measurement
			return
		case x.kind == "PUT upload" && f.faults.Add(1) == 1:
			x.Code = http.StatusServiceUnavailable
			return
		case x.kind == "PUT upload":
			parts++
		case x.kind == "GET":
			sent += int64(x.Body.Len())
		}
		requests++
	})
	saved, book := filepath.Join(t.TempDir(), "r.json"), file(t, "")
	_, text := summary(t.Context(), fmt.Sprintf("--api qingstor --endpoint %s --workload upload --clients 2 --ops 24 "+
		"--parts 1 --part-size %d --report %s --ledger %s", startFake(t, f), partSize, saved, book))
	r, err := report.Read(saved)
	if err != nil {
		t.Fatal(err)
	}
	f.locked(func() {
		expectText(t, text, fmt.Sprintf("Uploaded: +%s in %d parts\n", units.FormatBytes(parts*partSize), parts),
			fmt.Sprintf("Throughput: %.1f MiB/s, %.1f operations/s\n", r.BytesPerSec/(1<<20), r.Total().PerSecond))
		// The two clients finish at most three requests each after the end of the load.
		if underLoad := r.Total().PerSecond * r.LoadSeconds; underLoad > float64(requests) || underLoad < 23 || r.Total().Count > 30 {
			t.Errorf("%.1f of %d requests were made under load", underLoad, requests)
		}
		if underLoad := math.Round(r.BytesPerSec * r.LoadSeconds / partSize); underLoad > float64(parts) || underLoad < float64(parts-2) {
			t.Errorf("the throughput stands for %v parts, but the server got %d", underLoad, parts)
		}
	})
	if strings.Contains(text, "delete_object") != (r.Operations["delete_object"].Count > 0) {
		t.Errorf("the rows are not those of the operations that ran:\n%s", text)
	}

	f.locked(func() { sent = 0 }) // the run has read the objects that it deleted
	began := time.Now()
	_, text = summary(t.Context(), "verify --ledger "+book)
	took := time.Since(began)
	var speed float64
	_, after, _ := strings.Cut(text, "Throughput:")
	fmt.Sscan(after, &speed)
	f.locked(func() {
		expectText(t, text, "Read back: +"+units.FormatBytes(sent), "Latency: +p50")
		if least := math.Floor(float64(sent) / (1 << 20) / took.Seconds()); speed < least {
			t.Errorf("%v MiB/s, but the server sent at least %v", speed, least)
		}
	})
}
