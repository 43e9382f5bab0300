package restart

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
)

// Both nodes have generated secrets. The first gives up root if it has it, and the second has a token in its arguments.
func TestNodesStartedAsMinIOAndWithJoin(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	must(t, os.Chmod(filepath.Dir(dir), 0o755))
	must(t, testbin.Copy(dir))
	must(t, os.Symlink("partd", dir+"/minio"))
	spawn := func(line string, environ ...string) *testprocess.Process {
		words := strings.Fields(line)
		cmd := exec.Command(words[0], words[1:]...)
		cmd.Dir, cmd.Env = dir, environ
		return testprocess.Spawn(t, cmd, testprocess.Options{})
	}
	address := func() string { return "127.0.0.1:" + freePort(t) }
	settings := func(name, peer, admin string) []string {
		return []string{
			"PARTSTORE_NAME=" + name, "PARTSTORE_PEER_LISTEN=" + peer, "PARTSTORE_ADMIN_LISTEN=" + admin, "PARTSTORE_CONSOLE_LISTEN=off",
			"PARTSTORE_PEER_TLS=on",
			"PARTSTORE_GOSSIP_LISTEN=" + address(), "PARTSTORE_S3_LISTEN=" + address(), "PARTSTORE_QINGSTOR_LISTEN=" + address(),
		}
	}
	peer, admin := address(), address()
	partctl := func(args string) string {
		p := spawn("./partctl --admin http://" + admin + " " + args)
		wantExit(t, p, 0, "")
		return p.Output()
	}
	account := strings.Fields("MINIO_USERNAME=nobody MINIO_GROUPNAME=nogroup MINIO_UID=65534 MINIO_GID=65534 " +
		"MINIO_ROOT_USER=operator MINIO_ROOT_PASSWORD=a-password-for-this-test")
	first := spawn("./minio server first", append(settings("first", peer, admin), account...)...)
	first.Eventually("the node is ready", func() bool { return strings.Contains(first.Output(), "API:") })
	partctl("cluster restart --override allow-downtime --timeout 1m")
	token := regexp.MustCompile(`--token \S+`).FindString(partctl("node invite"))
	second := spawn("./partd join "+peer+" --data-dir second "+token, settings("second", address(), address())...)
	second.Eventually("the node has joined", func() bool { return strings.Contains(partctl("drive list"), "second") })
	partctl("wait --for clean")
	partctl("cluster restart --override allow-downtime --timeout 1m")
	if strings.Contains(first.Output(), "cannot refuse new connections") {
		t.Error("the restart needs root")
	}
	for p, want := range map[*testprocess.Process]int{first: 3, second: 2} {
		if got := strings.Count(p.Output(), startMessage); got != want || !p.Running() {
			t.Errorf("%s started %d times, want %d; running: %t", p.Cmd, got, want, p.Running())
		}
	}
}
