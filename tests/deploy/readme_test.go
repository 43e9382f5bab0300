package deploy

import (
	"bytes"
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// readmeBlock returns the lines of the first code block under a heading of the README.
func readmeBlock(t *testing.T, heading string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "README.md"))
	must(t, err)
	block := regexp.MustCompile("(?s)# " + heading + "\n.*?```\\w+\n(.*?)\n```").FindSubmatch(text)
	if block == nil {
		t.Fatalf("the README has no code block under %q", heading)
	}
	return strings.Split(string(block[1]), "\n")
}

// clone is a copy of the checkout without build results, and a network namespace in which the
// README's ports are free.
type clone struct {
	t       *testing.T
	dir     string
	home    string
	network string
}

func freshClone(t *testing.T) clone {
	t.Helper()
	need(t, "git", "-C", root, "rev-parse")
	need(t, "unshare", "--net", "ip", "link")
	c := clone{t: t, dir: t.TempDir(), home: t.TempDir(), network: "readme-" + rand.Text()[:8]}
	run(t, "bash", "-c", `set -eo pipefail; cd "$0"
		git ls-files -z --cached --others --exclude-standard | tar --null --ignore-failed-read -T - -c | tar -x -C "$1"`, root, c.dir)
	run(t, "git", "-C", c.dir, "init", "--quiet")
	run(t, "ip", "netns", "add", c.network)
	t.Cleanup(func() { run(t, "ip", "netns", "delete", c.network) })
	run(t, "ip", "-n", c.network, "link", "set", "lo", "up")
	return c
}

func (c clone) command(script string) *exec.Cmd {
	cmd := exec.Command("nsenter", "--net=/run/netns/"+c.network, "bash", "-ec", script)
	cmd.Dir = c.dir
	cmd.Env = append(os.Environ(), "GOBIN="+filepath.Join(c.home, "bin"), "AWS_EC2_METADATA_DISABLED=true",
		"AWS_CONFIG_FILE="+filepath.Join(c.home, "config"), "AWS_SHARED_CREDENTIALS_FILE="+filepath.Join(c.home, "credentials"))
	return cmd
}

// run runs a script and returns its standard output.
func (c clone) run(script string) string {
	c.t.Helper()
	cmd := c.command(script)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		c.t.Fatalf("%s: %v\n%s%s", script, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// serve starts a store in the background, and stops it as Ctrl-C does when the test ends.
func (c clone) serve(script string) {
	c.t.Helper()
	cmd := c.command(script)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = &out, &out, &syscall.SysProcAttr{Setpgid: true}
	must(c.t, cmd.Start())
	c.t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) // it may have failed already
		kill := time.AfterFunc(patience, func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) })
		_ = cmd.Wait() // "go run" always fails after a signal
		if !kill.Stop() {
			c.t.Error("Ctrl-C did not stop the store")
		}
		if c.t.Failed() {
			c.t.Log(&out)
		}
	})
	await(c.t, "nsenter", "--net=/run/netns/"+c.network, "curl", "-fsS", "http://127.0.0.1:9000/minio/health/ready")
}

// transcript splits a console block into its commands and their expected output.
func transcript(block []string) (script, output string) {
	for _, line := range block {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			script += command + "\n"
		} else {
			output += line + "\n"
		}
	}
	return script, strings.TrimSpace(output)
}

func TestTheReadmeWorksAsWritten(t *testing.T) {
	need(t, "aws", "--version")
	first := readmeBlock(t, "Quick start")
	if len(first) != 3 {
		t.Fatalf("the quick start has %d commands, want 3", len(first))
	}
	c := freshClone(t)
	upload, want := transcript(readmeBlock(t, "Upload and download"))

	c.serve(first[1])
	if got := c.run(upload); got != want {
		t.Errorf("the upload and download print %q, want %q", got, want)
	}
	if got := c.run("curl -fsS http://127.0.0.1:9001/api/config"); !strings.Contains(got, "providers") {
		t.Errorf("the console's port returns %q", got)
	}
	if got := c.run("git status --porcelain -- 'data*'"); got != "" {
		t.Errorf("Git does not ignore the store's files: %s", got)
	}
	if out := c.run(first[0]); !strings.Contains(out, "same SHA-256") {
		t.Errorf("the demo prints:\n%s", out)
	}

	// CI runs the tests with this command, so they are not repeated here.
	ci, err := os.ReadFile(filepath.Join(root, ".ci/run"))
	must(t, err)
	if command, _, _ := strings.Cut(first[2], "#"); !bytes.Contains(ci, []byte("{ "+strings.TrimSpace(command)+" ")) {
		t.Errorf("CI does not run the README's test command %q", command)
	}

	install := strings.Join(readmeBlock(t, "Install"), "\n")
	if other := commands(t, "quick-start.md#install-the-programs"); other != install {
		t.Errorf("docs/quick-start.md installs with %q, and the README with %q", other, install)
	}
	c.run(install)
	if got := strings.Fields(c.run(`ls "$GOBIN"`)); !slices.Equal(got, []string{"partctl", "partd", "partload"}) {
		t.Errorf("go install installed %q", got)
	}
}

// The container and its volume get a unique name, and the engine chooses the host's ports.
func TestTheReadmeRunsTheImage(t *testing.T) {
	need(t, "docker", "info")
	name := "readme-" + strings.ToLower(rand.Text()[:8])
	script := strings.Join(readmeBlock(t, "Run in Docker"), "\n")
	if other := "scripts/image\n" + commands(t, "guides/install.md#run-a-container"); other != script {
		t.Errorf("docs/guides/install.md runs %q, and the README %q", other, script)
	}
	for written, unique := range map[string]string{
		"--name partstore": "--name " + name, "-v partstore:": "-v " + name + ":",
		"-p 9000:": "-p 127.0.0.1::", "-p 9001:": "-p 127.0.0.1::", "-p 7070:": "-p 127.0.0.1::",
	} {
		if !strings.Contains(script, written) {
			t.Fatalf("the README's command has no %q", written)
		}
		script = strings.Replace(script, written, unique, 1)
	}
	t.Cleanup(func() {
		run(t, "docker", "rm", "--force", name)
		run(t, "docker", "volume", "rm", name)
	})
	run(t, "bash", "-ec", `cd "$0"; `+script, root)

	s3 := "http://" + run(t, "docker", "port", name, "9000")
	await(t, "curl", "-fsS", s3+"/minio/health/ready")
	keys := run(t, "docker", "exec", name, "partd", "config", "keys")
	run(t, "bash", "-ec", keys+`
		curl -fsS -X PUT --aws-sigv4 aws:amz:us-east-1:s3 --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" "$0/photos"`, s3)
	key := regexp.MustCompile(`ID=(\S+)\s+AWS_SECRET_ACCESS_KEY=(\S+)`).FindStringSubmatch(keys)
	if key == nil {
		t.Fatalf("partd config keys prints %q", keys)
	}
	run(t, signIn("http://"+run(t, "docker", "port", name, "9001"), key[1], key[2])...)
	qingstor := "http://" + run(t, "docker", "port", name, "7070")
	if got := run(t, "curl", "-sS", qingstor+"/photos"); !strings.Contains(got, "permission_denied") {
		t.Errorf("the QingStor port answers %q to an anonymous listing of the new bucket", got)
	}

	local := strings.NewReplacer("/partctl partstore", "/partctl partstore", "partstore", name, "/mnt/backup", t.TempDir())
	run(t, "bash", "-ec", local.Replace(commands(t, "guides/back-up-and-restore.md#in-a-container")))
	await(t, "docker", "exec", name, "partctl", "wait", "--for", "healthy")
	if got := run(t, "docker", "exec", name, "partctl", "health") + run(t, "docker", "exec", name, "partctl", "bucket", "list"); !strings.Contains(got, "restore_hold") || !strings.Contains(got, "photos") {
		t.Errorf("after the restore, the health and buckets are:\n%s", got)
	}
}
