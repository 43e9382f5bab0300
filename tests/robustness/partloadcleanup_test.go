package robustness

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
)

func TestPartloadLeavesNothingInAVersionedBucket(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	c, program := testcluster.Start(t, 1, layout.Scheme{}), testbin.Path(t, "partload")
	s3 := func(method, target, body string) string {
		r, err := c.S3(1).OK(t.Context(), method, "/versioned"+target, body)
		c.Must(err)
		return r.Body
	}
	s3("PUT", "", "")
	s3("PUT", "?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	s3("PUT", "/partload/other", "not of this run")
	mix := filepath.Join(t.TempDir(), "mix.yaml")
	c.Must(os.WriteFile(mix, []byte("{keys: {count: 9}, mix: [{do: put, size: 9}, {do: upload, size: 9}, {do: get}, {do: delete}]}"), 0o600))
	for _, run := range []struct {
		endpoint string
		args     []string
		says     string
	}{
		{c.Addrs(1).S3, []string{"--ops", "2500", "--clients", "32"}, "OK: "}, // more than a page of versions
		{c.Addrs(1).Client, []string{"--ops", "60"}, "OK: "},
		{c.Addrs(1).S3, []string{"--ops", "60", "--verify", "--encrypt", "sse-s3"}, "OK: "},
		{c.Addrs(1).Client, []string{"--ops", "60", "--verify"}, "OK: "},
		{c.Addrs(1).S3, []string{"--duration", "1m", "--rate", "50/s", "--agent", "timeout -s KILL 3 " + program + " agent"}, "ended early"},
	} {
		args := append([]string{"--endpoint", "http://" + run.endpoint, "--bucket", "versioned", "--workload", mix}, run.args...)
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Env = append(os.Environ(), "PARTSTORE_ACCESS_KEY_ID="+testcluster.AccessKeyID,
			"PARTSTORE_SECRET_ACCESS_KEY="+testcluster.SecretAccessKey)
		out, err := cmd.CombinedOutput()
		if !strings.Contains(string(out), run.says) && !strings.Contains(string(out), "The store stalled") {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
		left := s3("GET", "?versions", "") + s3("GET", "?uploads", "")
		if strings.Count(left, "<Key>") != 1 || !strings.Contains(left, "partload/other") {
			t.Fatalf("%v left %.1000s", args, left)
		}
	}
}
