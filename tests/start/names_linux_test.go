package start

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testtier"
)

// replaceFile gives this program and what it starts another file at a path, until the test ends.
func replaceFile(t *testing.T, path, text string) {
	t.Helper()
	own := filepath.Join(t.TempDir(), filepath.Base(path))
	must(t, os.WriteFile(own, []byte(text), 0o644))
	if err := unix.Mount(own, path, "", unix.MS_BIND, ""); err != nil {
		t.Skipf("SKIPPED: %s cannot be replaced here: %v", path, err)
	}
	t.Cleanup(func() { must(t, unix.Unmount(path, unix.MNT_DETACH)) })
}

// The seeds are names, and so are the advertised hosts of two nodes.
func TestAClusterServesAfterARebootWhileDNSHangs(t *testing.T) {
	testtier.Slow(t)
	all := exclusiveMachines(t, 3)
	dns, err := net.ListenPacket("udp", all[0].lan.Addr(0)+":53") // it never answers
	must(t, err)
	defer dns.Close()
	replaceFile(t, "/etc/resolv.conf", "nameserver "+all[0].lan.Addr(0)+"\noptions timeout:30 attempts:5\n")
	var hosts string
	var seeds []string
	for _, m := range all {
		hosts += fmt.Sprintf("%s node%d.test\n", m.addr(), m.host)
		seeds = append(seeds, fmt.Sprintf("node%d.test:7072", m.host))
	}
	replaceFile(t, "/etc/hosts", hosts)
	settings := filepath.Join(t.TempDir(), "partstore.yaml")
	must(t, os.WriteFile(settings, fmt.Appendf(nil, "{seeds: %q, bootstrap_expect: 3, access_key_id: root, secret_access_key: %[2]q, cluster_secret: %[2]q}",
		strings.Join(seeds, ","), "sixteen bytes or more"), 0o600))
	boot := func() (running []*process) {
		for i, m := range all {
			args := []string{"serve", "--config", settings}
			if i > 0 {
				args = append(args, "--advertise", fmt.Sprintf("node%d.test", m.host))
			}
			running = append(running, m.partd(args...))
		}
		return running
	}
	serves := func(p *process, bucket string) {
		c := p.m.qingstor()
		c.AccessKeyID, c.SecretAccessKey = "root", "sixteen bytes or more"
		p.Eventually("taking objects", func() bool {
			err := c.CreateBucket(t.Context(), bucket)
			return (err == nil || qsclient.StatusOf(err) == http.StatusConflict) && c.PutObject(t.Context(), bucket, "key", strings.NewReader("text"), 4) == nil
		})
	}

	running := boot()
	for _, p := range running {
		serves(p, "with-dns")
		p.Eventually("knowing the others", func() bool {
			return strings.Count(p.m.file("peers.json"), `"gossip"`) == len(all)-1 && p.m.identity().Gossip != ""
		})
	}
	for _, p := range running {
		p.Stop(syscall.SIGKILL)
	}
	replaceFile(t, "/etc/hosts", "")
	running = boot()
	for _, p := range running {
		serves(p, "without-dns")
	}
	if status := running[0].Stop(syscall.SIGTERM); status != 0 {
		t.Errorf("it ends with %d", status)
	}
}
