package backup

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/node/admin"
)

type shape struct{ nodes, drives int } // drives per node

func (s shape) String() string { return fmt.Sprintf("%dx%d", s.nodes, s.drives) }

const adminToken = "PARTSTORE_ADMIN_TOKEN=the-token-of-the-backup-tests"

// site is a cluster of real processes, and its partctl.
type site struct {
	*testprocess.Cluster
	sealingKey string
	program    string                    // partctl
	prepare    func(*testprocess.Config) // if set, it also applies to a restored site
}

func startSite(t testing.TB, shape shape, settings ...string) *site {
	t.Helper()
	return startPreparedSite(t, shape, nil, settings...)
}

func (s *site) prepared(cfg testprocess.Config) testprocess.Config {
	if s.prepare != nil {
		s.prepare(&cfg)
	}
	return cfg
}

func startPreparedSite(t testing.TB, shape shape, prepare func(*testprocess.Config), settings ...string) *site {
	t.Helper()
	key := make([]byte, 32)
	rand.Read(key)
	s := &site{sealingKey: base64.StdEncoding.EncodeToString(key), program: testbin.Path(t, "partctl"), prepare: prepare}
	env := slices.Concat(settings, []string{adminToken, "PARTSTORE_IGNORE_SHARED_HARDWARE=true", "PARTSTORE_SEALING_KEYS=" + s.sealingKey})
	s.Cluster = testprocess.Start(t, s.prepared(testprocess.Config{Dir: t.TempDir(), Nodes: shape.nodes, Drives: shape.drives, Env: env}))
	s.AwaitStatus(1, "the voters are chosen", func(status admin.Status) bool { return len(status.Voters) >= min(shape.nodes, 3) })
	return s
}

// destroy kills all nodes and erases their drives.
func (s *site) destroy() {
	for i := 1; i <= s.Nodes(); i++ {
		s.Must(s.Kill(i))
		for _, dir := range s.Config().DriveDirs(i) {
			s.Must(os.RemoveAll(dir))
		}
	}
}

// restoreMetadata does the first two steps of a restore onto new nodes. The first node has no secrets but the backup's.
func (s *site) restoreMetadata(backup string, to shape) *site {
	cfg := testprocess.Config{Partd: s.Config().Partd, Dir: s.T.TempDir(), Nodes: 1, Later: to.nodes - 1, Drives: to.drives}
	cfg.Env = []string{adminToken, "PARTSTORE_IGNORE_SHARED_HARDWARE=true"}
	cfg.Own = func(i int) []string {
		if i == 1 {
			return []string{"PARTSTORE_ACCESS_KEY_ID=", "PARTSTORE_SECRET_ACCESS_KEY=", "PARTSTORE_CLUSTER_SECRET="}
		}
		return []string{
			"PARTSTORE_ACCESS_KEY_ID=" + s.AccessKeyID, "PARTSTORE_SECRET_ACCESS_KEY=" + s.SecretAccessKey,
			"PARTSTORE_CLUSTER_SECRET=" + s.ClusterSecret, "PARTSTORE_SEALING_KEYS=" + s.sealingKey,
		}
	}
	cfg = s.prepared(cfg)
	if slices.Contains(cfg.Env, "PARTSTORE_CHUNKS_IN_DATA_DIR=false") {
		to.drives--
	}
	s.partctl(0, nil, "backup", "restore", backup, "--data-dir", cfg.DataDir(1))
	restored := &site{Cluster: testprocess.Start(s.T, cfg), sealingKey: s.sealingKey, program: s.program}
	restored.AccessKeyID, restored.SecretAccessKey = s.AccessKeyID, s.SecretAccessKey
	for i := 2; i <= to.nodes; i++ {
		restored.Must(restored.Start(i))
	}
	restored.AwaitReady()
	restored.AwaitStatus(1, "all drives are up", func(status admin.Status) bool { return status.Stores.Up == to.nodes*to.drives })
	return restored
}

// command returns a partctl that asks node 1.
func (s *site) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.T.Context(), s.program, args...)
	cmd.Env = append(os.Environ(), adminToken, "PARTSTORE_ADMIN="+s.AdminURL(1))
	return cmd
}

const (
	exitIncomplete = 3
	anyVerdict     = -2 // stands for 0 or exitIncomplete
)

// partctl runs a command that must end with the given status. Unless result is nil, it receives the JSON output.
func (s *site) partctl(status int, result any, args ...string) *os.ProcessState {
	s.T.Helper()
	if result != nil {
		args = append(args, "-o", "json")
	}
	var stderr testprocess.Output
	cmd := s.command(args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	accepted := []int{status}
	if status == anyVerdict {
		accepted = []int{0, exitIncomplete}
	}
	if !slices.Contains(accepted, cmd.ProcessState.ExitCode()) {
		s.T.Fatalf("partctl %v: %v, want exit status %d\n%s%s\n%s", args, err, accepted, out, &stderr, s.Describe())
	}
	if result != nil {
		s.Must(json.Unmarshal(out, result), string(out))
	}
	return cmd.ProcessState
}

func reports(s admin.Status, code string) bool {
	return slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == code })
}
