package deploy

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net"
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

// readmeBlocks returns the code blocks between a heading of the README and the next one.
func readmeBlocks(t *testing.T, heading string) (blocks []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "README.md"))
	must(t, err)
	_, section, _ := strings.Cut(string(text), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	for _, block := range regexp.MustCompile("(?s)```\\w+\n(.*?)\n```").FindAllStringSubmatch(section, -1) {
		blocks = append(blocks, block[1])
	}
	if blocks == nil {
		t.Fatalf("the README has no code block under %q", heading)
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

// checkUpload runs a script that starts a store or connects to one, and in the same shell the README's upload with a client.
func checkUpload(t *testing.T, shell func(script string) string, connect, client string) {
	t.Helper()
	upload, want := transcript(readmeBlocks(t, "With "+client)[0])
	if got := shell("{\n" + connect + "\n} >&2\n" + upload); got != want {
		t.Errorf("the upload and download with %s print %q, want %q", client, got, want)
	}
}

func TestTheReadmeWorksAsWritten(t *testing.T) {
	need(t, "aws", "--version")
	first := strings.Split(readmeBlocks(t, "Quick start")[0], "\n")
	if len(first) != 2 {
		t.Fatalf("the quick start has %d commands, want 2", len(first))
	}
	c := freshClone(t)
	withGo := readmeBlocks(t, "With Go")

	c.serve(withGo[0])
	checkUpload(t, c.run, withGo[1], "curl")
	checkUpload(t, c.run, withGo[1], "the AWS CLI")
	if got := c.run("curl -fsS http://127.0.0.1:9001/api/config"); !strings.Contains(got, "providers") {
		t.Errorf("the console's port returns %q", got)
	}
	if got := c.run("git status --porcelain -- 'data*'"); got != "" {
		t.Errorf("Git does not ignore the store's files: %s", got)
	}
	run(t, "go", "-C", filepath.Join(root, "tests/clients"), "list", "-deps", "./demo") // the clone's network cannot download modules
	if out := c.run(first[0]); !strings.Contains(out, "same SHA-256") {
		t.Errorf("the demo prints:\n%s", out)
	}

	// CI runs the tests with this command, so they are not repeated here.
	ci, err := os.ReadFile(filepath.Join(root, ".ci/run"))
	must(t, err)
	if command, _, _ := strings.Cut(first[1], "#"); !bytes.Contains(ci, []byte("{ "+strings.TrimSpace(command)+" ")) {
		t.Errorf("CI does not run the README's test command %q", command)
	}

	install := readmeBlocks(t, "Install")[0]
	if other := commands(t, "quick-start.md#install-the-programs"); other != install {
		t.Errorf("docs/quick-start.md installs with %q, and the README with %q", other, install)
	}
	c.run(install)
	if got := strings.Fields(c.run(`ls "$GOBIN"`)); !slices.Equal(got, []string{"partctl", "partd", "partload"}) {
		t.Errorf("go install installed %q", got)
	}
}

// buildImage stands in for the README's "docker build", which needs base images from a registry.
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
func TestTheReadmeRunsTheImage(t *testing.T) {
	need(t, "docker", "info")
	name := "readme-" + strings.ToLower(rand.Text()[:8])
	script, ok := strings.CutPrefix(readmeBlocks(t, "With Docker")[0], "docker build -t partstore .\n")
	if !ok {
		t.Fatalf("the README does not build the image first:\n%s", script)
	}
	if start, _, _ := strings.Cut(script, "\n"); !strings.Contains(commands(t, "guides/install.md#run-a-container"), start) {
		t.Errorf("docs/guides/install.md does not start the container with the README's %q", start)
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
	checkUpload(t, shell, unique.Replace(script), "curl")

	// The checks below find the bucket in the container that replaces this one.
	shell(unique.Replace(commands(t, "guides/settings.md#with-docker")))
	shell("docker exec " + name + " partd config check | grep 'gc_grace.*30m'")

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

// The project gets a unique name and free ports.
func TestTheReadmeRunsTheComposeCluster(t *testing.T) {
	need(t, "docker", "info")
	compose := "docker compose"
	if _, err := try("docker", "compose", "version"); err != nil {
		need(t, "docker-compose", "version")
		compose = "docker-compose"
	}
	t.Setenv("COMPOSE_PROJECT_NAME", "readme-"+strings.ToLower(rand.Text()[:8]))
	var reserved []net.Listener
	for node := 1; node <= 6; node++ {
		for _, api := range []string{"PORT", "S3_PORT", "CONSOLE_PORT", "ADMIN_PORT"} {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			must(t, err)
			reserved = append(reserved, l)
			_, port, _ := strings.Cut(l.Addr().String(), ":")
			t.Setenv(fmt.Sprintf("PARTSTORE_%s_%d", api, node), port)
		}
	}
	local := strings.NewReplacer("docker compose", compose, ":9101", ":$PARTSTORE_S3_PORT_1")
	buildImage(t)
	shell := shellIn(t, freshClone(t).dir)
	t.Cleanup(func() { shell(compose + " down --volumes") })
	for _, l := range reserved {
		l.Close()
	}
	checkUpload(t, shell, local.Replace(readmeBlocks(t, "With Compose")[0]), "curl")
}
