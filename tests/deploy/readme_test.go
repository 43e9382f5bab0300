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

// codeBlocks returns the code blocks between a heading such as "quick-start.md#upload-with-curl" and the next one.
func codeBlocks(t *testing.T, ref string) (blocks []string) {
	t.Helper()
	page, anchor, _ := strings.Cut(ref, "#")
	fromHeading := regexp.MustCompile("(?is)# " + strings.ReplaceAll(anchor, "-", " ") + "\n.*")
	section := fromHeading.FindString(fileText(t, filepath.Join(root, "docs", page)))
	section, _, _ = strings.Cut(section, "\n#")
	for _, block := range regexp.MustCompile("(?s)```\\w+\n(.*?)\n```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, block[1])
	}
	if blocks == nil {
		t.Fatalf("%s has no code block", ref)
	}
	return blocks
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
	cmd.Env = append(os.Environ(), "GOBIN="+filepath.Join(c.home, "bin"))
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
		kill := time.AfterFunc(waitTimeout, func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) })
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
func transcript(block string) (script, output string) {
	for line := range strings.SplitSeq(block, "\n") {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			script += command + "\n"
		} else {
			output += line + "\n"
		}
	}
	return script, strings.TrimSpace(output)
}

// checkUpload runs a script that starts a store or connects to one, and in the same shell the quick start's upload with curl.
func checkUpload(t *testing.T, shell func(script string) string, connect string) {
	t.Helper()
	upload, want := transcript(codeBlocks(t, "quick-start.md#upload-with-curl")[0])
	if got := shell("{\n" + connect + "\n} >&2\n" + upload); got != want {
		t.Errorf("the upload and download print %q, want %q", got, want)
	}
}

// checkDemo checks that the demo prints each line of the README's excerpt, with any numbers.
func checkDemo(t *testing.T, output, excerpt string) {
	t.Helper()
	variable := regexp.MustCompile(`[\d. ]+`)
	for line := range strings.SplitSeq(excerpt, "\n") {
		if !strings.Contains(variable.ReplaceAllString(output, ""), variable.ReplaceAllString(line, "")) {
			t.Errorf("the demo does not print %q:\n%s", line, output)
		}
	}
}

// tests/compose runs the sections that need the Compose cluster.
func TestTheReadmeWorksAsWritten(t *testing.T) {
	firstScreen := codeBlocks(t, "../README.md#quick-start")
	first := strings.Split(firstScreen[0], "\n")
	if len(first) != 2 {
		t.Fatalf("the quick start has %d commands, want 2", len(first))
	}
	c := freshClone(t)
	c.serve(codeBlocks(t, "../README.md#run-a-single-node")[0])
	checkUpload(t, c.run, `eval "$(go run ./cmd/partd config keys --export --data-dir data)"; S3=http://127.0.0.1:9000`)
	if got := c.run("curl -fsS http://127.0.0.1:9001/api/config"); !strings.Contains(got, "providers") {
		t.Errorf("the console's port returns %q", got)
	}
	if got := c.run("git status --porcelain -- 'data*'"); got != "" {
		t.Errorf("Git does not ignore the store's files: %s", got)
	}
	run(t, "go", "-C", filepath.Join(root, "tests/clients"), "list", "-deps", "./demo") // the clone's network cannot download modules
	checkDemo(t, c.run(first[0]), firstScreen[1])

	// CI runs the tests with this command, so they are not repeated here.
	ci, err := os.ReadFile(filepath.Join(root, ".ci/run"))
	must(t, err)
	if command, _, _ := strings.Cut(first[1], "#"); !bytes.Contains(ci, []byte("TEST_TIER=gate "+strings.TrimSpace(command)+";")) {
		t.Errorf("CI does not run the README's test command %q", command)
	}

	c.run(commands(t, "quick-start.md#install-the-programs"))
	if got := strings.Fields(c.run(`ls "$GOBIN"`)); !slices.Equal(got, []string{"partctl", "partd", "partload"}) {
		t.Errorf("go install installed %q", got)
	}
}

// buildImage stands in for the quick start's "docker build", which needs base images from a registry.
func buildImage(t *testing.T) {
	t.Helper()
	run(t, filepath.Join(root, "scripts/image"), "standard")
}

// shellIn returns a function that runs scripts in a directory.
func shellIn(t *testing.T, dir string) func(script string) string {
	return func(script string) string {
		t.Helper()
		return run(t, "bash", "-ec", `cd "$0"; `+script, dir)
	}
}

// The container and its volume get a unique name, and the engine chooses the host's ports.
func TestTheQuickStartRunsTheImage(t *testing.T) {
	need(t, "docker", "info")
	name := "readme-" + strings.ToLower(rand.Text()[:8])
	script, ok := strings.CutPrefix(codeBlocks(t, "quick-start.md#start-a-store-with-docker")[0], "docker build -t partstore .\n")
	if !ok {
		t.Fatalf("the quick start does not build the image first:\n%s", script)
	}
	if start, _, _ := strings.Cut(script, "\n"); !strings.Contains(commands(t, "guides/install.md#run-a-container"), start) {
		t.Errorf("docs/guides/install.md does not start the container with the quick start's %q", start)
	}
	unique := strings.NewReplacer(
		"--name partstore", "--name "+name, "-v partstore:", "-v "+name+":",
		"exec partstore", "exec "+name, "stop -t 40 partstore", "stop -t 40 "+name, "rm partstore", "rm "+name,
		"-p 9000:", "-p 127.0.0.1::", "-p 9001:", "-p 127.0.0.1::", "-p 7070:", "-p 127.0.0.1::",
		"S3=http://127.0.0.1:9000", "S3=http://$(docker port "+name+" 9000)")
	buildImage(t)
	t.Cleanup(func() {
		run(t, "docker", "rm", "--force", name)
		run(t, "docker", "volume", "rm", name)
	})
	shell := shellIn(t, t.TempDir())
	checkUpload(t, shell, unique.Replace(script))

	// The checks below find the bucket in the container that replaces this one.
	shell(unique.Replace(commands(t, "guides/settings.md#with-docker")))
	shell("docker exec " + name + " partd config check | grep 'access_log.*errors'")

	keys := run(t, "docker", "exec", name, "partd", "config", "keys")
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
	run(t, "bash", "-ec", local.Replace(commands(t, "reference/backups.md#in-a-container")))
	await(t, "docker", "exec", name, "partctl", "wait", "--for", "healthy")
	if got := run(t, "docker", "exec", name, "partctl", "health") + run(t, "docker", "exec", name, "partctl", "bucket", "list"); !strings.Contains(got, "restore_hold") || !strings.Contains(got, "photos") {
		t.Errorf("after the restore, the health and buckets are:\n%s", got)
	}
}
