package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
	"github.com/partstore/partstore/node/datadir"
)

// runWithAnswers runs a command against a node that answers each request with the result of answer.
func runWithAnswers(t *testing.T, line string, answer func(*http.Request) any) (status int, stdout string) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := json.NewEncoder(w).Encode(answer(r)); err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	env := map[string]string{addressEnv: server.URL, tokenEnv: "sesame"}
	var out strings.Builder
	status = run(t.Context(), strings.Fields(line), &out, t.Output(), func(name string) string { return env[name] })
	return status, out.String()
}

func TestStartAllBringsBackNoBucketOfTheVolume(t *testing.T) {
	const explicit = "migrate start --from minio-volume --bucket deleted"
	for _, c := range []struct {
		line, started string
		status        int
	}{
		{"migrate start --all --from minio-volume", "paused from ;", 3},
		{"migrate start --all --from minio-volume --dry-run", "", 3},
		{"migrate status --all --from minio-volume", "", 3},
		{explicit, "deleted from minio-volume;", 0},
	} {
		requests := make(chan string, 10)
		paused := admin.Migration{Bucket: "paused", Target: admin.TakeoverTarget, State: admin.MigrationPaused}
		status, out := runWithAnswers(t, c.line, func(r *http.Request) any {
			switch r.URL.Path {
			case "/v1/migration/buckets":
				return []string{"deleted", "paused"}
			case "/v1/migrations":
				return []admin.Migration{paused}
			}
			requests <- r.FormValue("bucket") + " from " + r.FormValue("from") + ";"
			return paused
		})
		close(requests)
		started := ""
		for request := range requests {
			started += request
		}
		if status != c.status || started != c.started || c.line != explicit && !strings.Contains(out, explicit) {
			t.Errorf("%s: status %d and requests %q, want %d and %q; output:\n%s", c.line, status, started, c.status, c.started, out)
		}
	}
}

func TestFreePrintsFewFindingsAndEndsWithItsSummary(t *testing.T) {
	state := admin.Takeover{Dir: "/data", State: admin.TakeoverFreed, Verified: admin.Volume{Versions: 7}, Kept: []string{"finding-kept"}}
	for i := range 1000 {
		state.Warnings = append(state.Warnings, fmt.Sprint("finding-", i))
	}
	answer := func(*http.Request) any { return state }
	status, out := runWithAnswers(t, "migrate free --yes", answer)
	findings, summary, _ := strings.Cut(out, "MinIO volume /data: freed\nVerified 7 versions")
	if status != 0 || strings.Count(findings, "finding-") != 20 || !strings.Contains(findings, "finding-kept") ||
		!strings.Contains(findings, "981 more; to list them, run: partctl migrate volume") || strings.Count(summary, "\n") != 2 {
		t.Errorf("status %d, output:\n%s", status, out)
	}
	for _, line := range []string{"migrate volume", "migrate free --yes -o json"} {
		if _, out := runWithAnswers(t, line, answer); strings.Count(out, "finding-") != 1001 {
			t.Errorf("%s does not list all findings", line)
		}
	}
}

func TestRestoreNamesTheCommandThatRunsOnAVolume(t *testing.T) {
	dir := t.TempDir()
	plan := &nodebackup.Restore{Target: nodebackup.Target{DataDir: filepath.Join(dir, datadir.VolumeDataDir), Drives: []string{"/a", "/b"}}}
	if err := os.Mkdir(filepath.Join(dir, ".minio.sys"), 0o700); err != nil {
		t.Fatal(err)
	}
	want := []string{"env", "PARTSTORE_STORE_DIRS=/a,/b", "PARTSTORE_CHUNKS_IN_DATA_DIR=false", "partd", "server", dir}
	if got := startCommand(plan, &nodebackup.Manifest{}, false); !slices.Equal(got, want) {
		t.Errorf("with drives: %q, want %q", got, want)
	}
	if got := volumeStartCommand(nodebackup.Target{DataDir: plan.DataDir}, true); !slices.Equal(got, want[3:]) {
		t.Errorf("without drives: %q, want %q", got, want[3:])
	}
}

func TestOnlyAPartlyFreedVolumeWithFailuresOffersExtraction(t *testing.T) {
	for i, state := range []admin.Takeover{{PartlyFreed: true, Failed: 1}, {PartlyFreed: true}, {Failed: 1}} {
		state.Dir, state.State, state.Advice = "/data", admin.TakeoverPaused, "enlarge it"
		_, out := runWithAnswers(t, "migrate volume", func(*http.Request) any { return state })
		if strings.Contains(out, "partctl migrate extract /data") != (i == 0) || !strings.HasSuffix(out, "Status: enlarge it.\n") {
			t.Errorf("%+v:\n%s", state, out)
		}
	}
}
