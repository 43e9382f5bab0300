// Package manual runs the commands of the quick start and the guides, as they are printed.
//
// Each machine has its own network, mount, process and host name namespaces, and looks like a host
// on which the Debian package was just installed: node1 is at 10.0.0.1, has the user partstore
// and /etc/partstore/partstore.yaml, and so on. testdata/bin has the stand-ins for systemd.
// Each test has its own network, so the tests run in parallel.
package manual

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
)

var (
	programs   string // has partd, partctl and partload, and the stand-ins in bin
	noMachines error
)

func TestMain(m *testing.M) {
	testtier.ExitIfQuick(m)
	if noMachines = errors.New("this needs root"); os.Getuid() == 0 {
		noMachines = lan.Isolate()
	}
	os.Exit(run(m))
}

func run(m *testing.M) int {
	var err error
	if programs, err = os.MkdirTemp("", "partstore-manual-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(programs)
	if out, err := exec.Command("bash", "-ec", `cp -r testdata/bin "$0" && chmod -R a+rX "$0"`, programs).CombinedOutput(); err != nil {
		panic(fmt.Sprintf("%v: %s", err, out))
	}
	if err := testbin.Copy(programs); err != nil {
		panic(err)
	}
	if err := manual.PreferDebianAWSCLI(programs); err != nil {
		panic(err)
	}
	return m.Run()
}

// machine is a host with a root shell. Variables, functions and the working directory
// of the shell last from one command to the next.
type machine struct {
	t     *testing.T
	init  int               // the ID of its first process
	words map[string]string // see set
}

// machines returns n hosts on which nothing runs yet. The first is node1.
func machines(t *testing.T, n int) (all []*machine) {
	t.Helper()
	if noMachines != nil {
		t.Skip("SKIPPED: cannot create machines:", noMachines)
	}
	network, err := lan.New(n)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(network.Close)
	words := map[string]string{}
	for i := 1; i <= n; i++ {
		all = append(all, &machine{t: t, init: boot(t, network, i), words: words})
	}
	t.Cleanup(func() {
		for i, m := range all {
			if t.Failed() {
				out, _ := m.try("tail -n 40 /run/journal /run/terminal")
				t.Logf("node%d:\n%s", i+1, out)
			}
		}
	})
	return all
}

// boot starts the first process of a machine. Killing it ends all others.
func boot(t *testing.T, network *lan.Network, number int) (pid int) {
	t.Helper()
	cmd := exec.Command("testdata/boot", strconv.Itoa(number), "../..")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS, Unshareflags: syscall.CLONE_NEWNS}
	p := testprocess.Spawn(t, cmd, testprocess.Options{Network: network, Host: number})
	p.Eventually("the machine boots", func() bool { return strings.Contains(p.Stdout.String(), "up\n") })
	return cmd.Process.Pid
}

// cluster returns machines that run one healthy cluster as services, followed by spare ones on
// which nothing runs. Each has the root key in its shell, and the settings (YAML lines) in its file.
func cluster(t *testing.T, nodes, spare int, settings ...string) []*machine {
	t.Helper()
	all := machines(t, nodes+spare)
	for _, m := range all {
		m.run("cat >>/etc/partstore/partstore.yaml <<'EOF'\n" + strings.Join(settings, "\n") + "\nEOF")
	}
	all[0].run("systemctl start partstore && partctl wait --for healthy")
	for _, m := range all[1:nodes] {
		m.run("partd join 10.0.0.1 --token " + all[0].joinToken() + " && partctl wait --for healthy")
	}
	keys := all[0].run("partd config keys")
	for _, m := range all {
		m.run("export AWS_DEFAULT_REGION=us-east-1 " + strings.Join(strings.Fields(keys), " "))
		m.run("export AWS_ENDPOINT_URL=http://127.0.0.1:9000")
	}
	return all
}

var tokenFlag = regexp.MustCompile(`--token (\S+)`)

// joinToken returns a token with which another machine can join.
func (m *machine) joinToken() string {
	m.t.Helper()
	return m.find(tokenFlag, m.run("partctl node invite"))
}

// find returns the first group of the first match.
func (m *machine) find(pattern *regexp.Regexp, text string) string {
	m.t.Helper()
	match := pattern.FindStringSubmatch(text)
	if match == nil {
		m.t.Fatalf("no match for %s in:\n%s", pattern, text)
	}
	return match[1]
}

// need skips the test if a program is not installed.
func need(t *testing.T, program string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skip("SKIPPED:", err)
	}
}

// try runs a script, and returns its standard output and standard error together.
func (m *machine) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), testwait.Timeout)
	defer cancel()
	const shell = `cd && source /run/shell && set -a; trap '{ export -p; declare -f; printf "cd %q\n" "$PWD"; } >/run/shell' EXIT` + "\n"
	cmd := exec.CommandContext(ctx, "nsenter", "--target", strconv.Itoa(m.init), "--net", "--mount", "--pid", "--uts", "bash", "-ec", shell+script)
	cmd.Env = []string{
		"PATH=" + filepath.Join(programs, "bin") + ":" + programs + ":" + os.Getenv("PATH"), "PROGRAMS=" + programs,
		"HOME=/srv", "USER=root", "AWS_EC2_METADATA_DISABLED=true", "AWS_PAGER=",
	}
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// run runs a script that must succeed.
func (m *machine) run(script string) string {
	m.t.Helper()
	out, err := m.try(script)
	if err != nil {
		m.t.Fatalf("%s\n%v:\n%s", script, err, out)
	}
	return out
}

// interrupt stops the partd that runs in the foreground, as Ctrl-C does.
func (m *machine) interrupt() {
	m.t.Helper()
	m.run(`pid=$(</run/terminal.pid); kill $pid; while kill -0 $pid 2>/dev/null; do sleep 0.05; done`)
}

// mount mounts an empty drive of a size such as "1g". As with a new file system, root owns it.
func (m *machine) mount(dir, size string) {
	m.t.Helper()
	m.run(fmt.Sprintf("mkdir -p %s && mount -t tmpfs -o size=%s,mode=755 tmpfs %[1]s", dir, size))
}

// set gives a placeholder such as DRIVE a value in the commands that any machine follows.
func (m *machine) set(placeholder, value string) { m.words[placeholder] = value }

// follow runs the commands of a section such as "guides/drives.md#add-a-drive", or only of some
// of its steps, and returns their output. A command must print what the page shows below it;
// if the page shows nothing, it must exit with status 0.
func (m *machine) follow(ref string, steps ...int) string {
	m.t.Helper()
	out, err := m.attempt(ref, steps)
	if err != nil {
		m.t.Fatal(err)
	}
	return out
}

// await is follow for a check that a reader repeats until the cluster has caught up.
func (m *machine) await(ref string, steps ...int) (out string) {
	m.t.Helper()
	testwait.For(m.t, ref, func() (err error) {
		out, err = m.attempt(ref, steps)
		return err
	})
	return out
}

// until repeats a script until it succeeds.
func (m *machine) until(script string) {
	m.t.Helper()
	testwait.For(m.t, "the script succeeds", func() error {
		if out, err := m.try(script); err != nil {
			return fmt.Errorf("%s\n%w:\n%s", script, err, out)
		}
		return nil
	})
}

// withSettingsApplied replaces each YAML block that starts with "# Settings" by the commands that
// put its lines into the package's settings file and restart the node.
func withSettingsApplied(s manual.Section) manual.Section {
	const file = "/etc/partstore/partstore.yaml"
	for i, b := range s.Blocks {
		settings, ok := strings.CutPrefix(b.Text, "# Settings\n")
		if !ok || b.Language != "yaml" {
			continue
		}
		var script strings.Builder
		for line := range strings.Lines(settings) {
			key, _, _ := strings.Cut(line, ":")
			fmt.Fprintf(&script, "sed -i '/^%s:/d' %s\n", key, file)
		}
		fmt.Fprintf(&script, "cat >>%s <<'EOF'\n%sEOF\nsystemctl restart partstore\npartctl wait --for healthy\n", file, settings)
		s.Blocks[i].Language, s.Blocks[i].Text = "sh", script.String()
	}
	return s
}

func (m *machine) attempt(ref string, steps []int) (string, error) {
	m.t.Helper()
	return withSettingsApplied(manual.Read(m.t, ref, steps...)).Follow(m.words, m.try)
}
