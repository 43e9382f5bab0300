package start

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/datadir"
)

// procedure returns the commands of some steps of a guide, for machine.follow. The tests run
// as one user and in temporary directories.
func procedure(t *testing.T, ref string, steps ...int) (scripts []string) {
	t.Helper()
	local := strings.NewReplacer("CLUSTER_ID", `"$CLUSTER"`, "/var/lib/partstore/data", `"$DATA"`)
	for _, c := range manual.Read(t, ref, steps...).Commands() {
		scripts = append(scripts, local.Replace(c.Script))
	}
	return scripts
}

// follow runs commands of the manual on the machine, and returns what they print.
func (m machine) follow(backup string, blocks ...string) string {
	m.t.Helper()
	script := `PATH=$1:$PATH DATA=$2 BACKUP=$3` + "\n"
	for _, block := range blocks {
		script += `CLUSTER=$(sed -n 's/.*"cluster": "\(.*\)".*/\1/p' "$DATA/node.json" 2>/dev/null || true)` + "\n" + block
	}
	p := m.start(exec.Command("bash", "-ec", script, "manual", m.bin, m.dir, backup))
	if p.Wait() != 0 {
		m.t.Fatalf("the manual's commands failed:\n%s", script)
	}
	return p.Stdout.String()
}

func (p *process) ready() *process {
	p.m.t.Helper()
	p.Eventually("ready", func() bool {
		status, _ := p.m.s3(http.MethodGet, "/")
		return status == http.StatusOK
	})
	p.store("probes", "probe", "probe")
	return p
}

// health waits until "partctl health" prints, or no longer prints, a text.
func (p *process) health(text string, shown bool) (out string, status int) {
	p.m.t.Helper()
	p.Eventually(fmt.Sprintf("health shows %q: %t", text, shown), func() bool {
		out, status = p.m.ask("health")
		return status != 4 && strings.Contains(out, text) == shown
	})
	return out, status
}

// content is what a test stores under a key. Every tenth object has several pieces.
func content(prefix string, i int) string {
	line := fmt.Sprintf("%s %d\n", prefix, i)
	if i%10 == 0 {
		return strings.Repeat(line, 700_000/len(line))
	}
	return strings.Repeat(line, i*20)
}

func (p *process) storeMany(prefix string, n int) {
	p.m.t.Helper()
	for i := range n {
		p.store("objects", fmt.Sprint(prefix, i), content(prefix, i))
	}
}

func (m machine) read(key string) (string, error) {
	body, err := m.qingstor().GetObject(m.t.Context(), "objects", key, "")
	if err != nil {
		return "", err
	}
	defer body.Close()
	b, err := io.ReadAll(body)
	return string(b), err
}

func (m machine) wantMany(prefix string, n int) {
	m.t.Helper()
	for i := range n {
		if got, err := m.read(fmt.Sprint(prefix, i)); err != nil || got != content(prefix, i) {
			m.t.Fatalf("%s%d: %d bytes, %v", prefix, i, len(got), err)
		}
	}
}

const hotKeys = 8

// overwrite keeps overwriting some objects until stop is called. Wait returns after n more writes.
func (p *process) overwrite() (wait func(n int64), stop func()) {
	var writes atomic.Int64
	var stopped atomic.Bool
	var writers sync.WaitGroup
	client := p.m.qingstor()
	for i := range hotKeys {
		writers.Go(func() {
			for text := content("hot", i); !stopped.Load(); writes.Add(1) {
				if err := client.PutObject(p.m.t.Context(), "objects", fmt.Sprint("hot", i), strings.NewReader(text), int64(len(text))); err != nil {
					p.m.t.Errorf("a write failed during the backup: %v", err)
					stopped.Store(true)
				}
			}
		})
	}
	stop = func() { stopped.Store(true); writers.Wait() }
	p.m.t.Cleanup(stop)
	return func(n int64) {
		until := writes.Load() + n
		p.Eventually("more writes", func() bool { return writes.Load() >= until || stopped.Load() })
	}, stop
}

var eagerGC = []string{"serve", "--gc-grace", "10ms", "--gc-interval", "10ms"}

// copySlowly copies the files of a directory in random order and in pieces, and calls between
// after each piece. Like tar, it skips files that are gone and ignores what a file grows by.
func copySlowly(t *testing.T, from, to string, between func()) {
	var files []string
	must(t, filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if rel := strings.TrimPrefix(path, from); err == nil && d.IsDir() {
			return os.MkdirAll(to+rel, 0o700)
		} else if err == nil {
			files = append(files, rel)
		}
		return nil
	}))
	testrand.New(t).Shuffle(len(files), func(i, j int) { files[i], files[j] = files[j], files[i] })
	for _, name := range files {
		f, err := os.Open(from + name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		must(t, err)
		info, err := f.Stat()
		must(t, err)
		b := make([]byte, info.Size())
		for _, half := range [][]byte{b[:len(b)/2], b[len(b)/2:]} {
			_, _ = io.ReadFull(f, half) // a file that shrank is padded
			between()
		}
		must(t, errors.Join(f.Close(), os.WriteFile(to+name, b, 0o600)))
	}
}

func TestAFileCopyOfARunningNodeIsRecovered(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 2)
	p := all[0].partd(eagerGC...).ready()
	p.Eventually("an archive", func() bool { return all[0].file("registry/archive") != "" })
	wait, stop := func(int64) {}, func() {}
	for round := range 2 {
		p.storeMany(fmt.Sprint("cold", round, "-"), 25)
		if round == 0 {
			wait, stop = p.overwrite()
		}
		copySlowly(t, all[0].dir, all[1].dir, func() { wait(10) })
		all[1].follow("", procedure(t, "guides/recover-quorum.md#recover-a-damaged-registry", 2, 3)...)
		copied := all[1].partd("serve").ready()
		for before := range round + 1 {
			all[1].wantMany(fmt.Sprint("cold", before, "-"), 25)
		}
		copied.Stop(syscall.SIGTERM)
		must(t, os.RemoveAll(all[1].dir))
	}
	stop()
}

func (m machine) restore(file string) *process {
	m.t.Helper()
	m.follow(file, `partctl registry restore "$BACKUP" --data-dir "$DATA" --confirm "$(partctl registry verify "$BACKUP" | awk '$1 == "cluster" { print $2 }')"`+"\n")
	return m.partd(append(eagerGC, "--orphan-interval", "20ms")...).ready()
}

// freed is how many chunks the node has freed since it started.
func (m machine) freed() string {
	out, _ := m.ask("gc", "status")
	fields := strings.Fields(out)
	return fields[len(fields)-2]
}

func TestTheWrongBackupDestroysNothingUntilItIsReleased(t *testing.T) {
	testtier.Slow(t)
	m, old, newer := machines(t, 1)[0], filepath.Join(t.TempDir(), "old"), filepath.Join(t.TempDir(), "new")
	p := m.partd("serve").ready()
	p.storeMany("first", 3)
	m.follow(old, `partctl registry backup "$BACKUP"`+"\n")
	p.storeMany("second", 5)
	m.follow(newer, `partctl registry backup "$BACKUP"`+"\n")
	p.Stop(syscall.SIGTERM)

	p = m.restore(old)
	must(t, m.qingstor().DeleteObject(t.Context(), "objects", "first1"))
	p.Stop(syscall.SIGKILL)
	must(t, os.RemoveAll(filepath.Join(m.dir, "orphans.json")))
	p = m.partd(append(eagerGC, "--orphan-interval", "20ms")...).ready()
	p.Eventually("a whole orphan scan", func() bool { return strings.Contains(m.file("orphans.json"), `"after":""`) })
	if out, status := m.ask("gc", "run"); status == 0 || !strings.Contains(out, "partctl registry release") || m.freed() != "0" {
		t.Errorf("gc run during the hold: status %d, %s; %s chunks freed", status, out, m.freed())
	}
	p.health("partctl registry release", true)
	p.Stop(syscall.SIGTERM)

	p = m.restore(newer)
	m.wantMany("first", 3)
	m.wantMany("second", 5)
	p.Stop(syscall.SIGTERM)

	m.restore(old).Stop(syscall.SIGTERM)
	p = m.partd("serve").ready() // the next orphan scan would be in an hour
	m.follow("", procedure(t, "guides/back-up-and-restore.md#release-the-hold")...)
	p.Eventually("freed orphans", func() bool { return m.freed() != "0" })
	m.wantMany("first", 3)
}

func TestTheOnlyRegistryIsNeverGivenUp(t *testing.T) {
	testtier.Slow(t)
	m := machines(t, 1)[0]
	path := func(name string) string { return filepath.Join(m.dir, name) }
	p := m.partd("serve").ready()
	p.storeMany("key", 5)
	p.Eventually("a default backup", func() bool {
		files, _ := filepath.Glob(path("backups/*.backup"))
		return len(files) == 1
	})
	p.Stop(syscall.SIGKILL)
	cluster := m.identity().Cluster

	must(t, os.Truncate(path("registry/vote"), 0))
	p = m.partd("serve").ready()
	m.wantMany("key", 5)
	p.Eventually("an event", func() bool { out, _ := m.ask("events"); return strings.Contains(out, "registry-rebuilt") })
	if id := m.identity(); id.Cluster != cluster || id.RestoreHold {
		t.Errorf("a rebuild without loss changed the node: %+v", id)
	}
	p.Stop(syscall.SIGKILL)

	must(t, os.Truncate(path("registry/raft.db"), 100))
	p = m.partd("serve")
	out, status := p.health("partctl registry recover --data-dir "+m.dir, true)
	if _, err := m.read("key1"); status != 3 || qsclient.StatusOf(err) != http.StatusServiceUnavailable || len(m.file("registry/raft.db")) != 100 {
		t.Errorf("with a log whose end is unknown: GET: %v; health exits %d:\n%s", err, status, out)
	}
	if status := p.Stop(syscall.SIGTERM); status != 0 {
		t.Errorf("exit status %d after SIGTERM", status)
	}
	if out := m.follow("", procedure(t, "guides/recover-quorum.md#recover-a-damaged-registry", 2, 3)...); !strings.Contains(out, "will be lost") {
		t.Errorf("recover does not say what is lost:\n%s", out)
	}
	p = m.partd("serve").ready()
	m.wantMany("key", 5)
	p.Stop(syscall.SIGTERM)

	// What an earlier release did with a damaged copy.
	id := m.identity()
	id.Generation, id.Damage = id.Generation+1, "registry damaged: vote"
	must(t, errors.Join(datadir.Save(m.dir, id), os.Truncate(path("registry/vote"), 0)))
	p = m.partd("serve")
	p.health("partctl registry recover --data-dir "+m.dir, true)
	p.Stop(syscall.SIGTERM)
	m.follow("", procedure(t, "guides/recover-quorum.md#recover-a-damaged-registry", 2, 3)...)
	m.partd("serve").ready()
	m.wantMany("key", 5)
}

func TestMissingSecretsAreNamed(t *testing.T) {
	testtier.Slow(t)
	m := machines(t, 1)[0]
	p := m.partd("serve").ready()
	p.store("objects", "plain", "text")
	m.follow("", `partctl key create "$(partctl user create someone -o json | sed -n 's/.*"id": *"\([^"]*\)".*/\1/p')"`+"\n")
	p.Stop(syscall.SIGTERM)
	secrets, file := m.secrets(), filepath.Join(m.dir, datadir.SecretsFile)

	must(t, os.Remove(file))
	if p = m.partd("serve"); p.Wait() == 0 || !strings.Contains(p.Stderr.String(), file+" is missing") {
		t.Errorf("without secrets.json: %s", p.Stderr.String())
	}

	wrong := secrets
	wrong.SealingKeys = datadir.NewSecrets().SealingKeys
	must(t, datadir.SaveSecrets(m.dir, wrong))
	p = m.partd("serve").ready()
	if out, status := p.health("encryption_key_missing", true); status != 3 {
		t.Errorf("health exits %d:\n%s", status, out)
	}
	if out, status := m.ask("doctor"); status == 0 || !strings.Contains(out, "missing key-encryption keys") {
		t.Errorf("doctor exits %d:\n%s", status, out)
	}
	p.Stop(syscall.SIGTERM)
}
