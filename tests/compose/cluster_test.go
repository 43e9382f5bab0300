package compose

import (
	"crypto/rand"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testnodes"
)

// clusterCopy is a Compose cluster with its own directory, image tag and ports, so that a test can destroy it.
// Its scripts/image builds nothing.
type clusterCopy struct {
	t   *testing.T
	dir string
}

func newClusterCopy(t *testing.T) clusterCopy {
	if !*smoke {
		t.Skip("opt-in: needs the image of the compose cluster; run it with scripts/smoke")
	}
	name := "copy" + strings.ToLower(rand.Text())
	c := clusterCopy{t, filepath.Join(t.TempDir(), name)}
	must(t, os.Mkdir(c.dir, 0o755))
	docker(t, "tag", "partstore:local", name)
	c.run(`cp -r "$root"/{docker-compose.three.yml,Makefile,.env.example,scripts,deploy} .; echo '#!/bin/sh' >scripts/image`)
	c.useFile(c.run(`cat "$root/docker-compose.yml"`))
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.run("docker compose logs --tail 15"))
		}
		c.run("scripts/down -v -t 1")
		docker(t, "rmi", name)
	})
	return c
}

// name returns the name of the project, and of its image.
func (c clusterCopy) name() string { return filepath.Base(c.dir) }

// useFile writes docker-compose.yml.
func (c clusterCopy) useFile(text string) {
	c.t.Helper()
	text = regexp.MustCompile(`"127\.0\.0\.1:\$\{.*?\}:`).ReplaceAllString(text, `"127.0.0.1::`)
	text = strings.ReplaceAll(text, "partstore:local", c.name())
	must(c.t, os.WriteFile(filepath.Join(c.dir, "docker-compose.yml"), []byte(text), 0o600))
}

// try runs a script in the cluster's directory, and returns its output. It fails if the script hangs.
func (c clusterCopy) try(script string) (string, error) {
	script = `source ../../scripts/lib; compose_dir=$0; cd "$0"` + "\n" + strings.ReplaceAll(script, "docker compose ", "compose ")
	out, err := exec.Command("timeout", "--signal", "KILL", "11m", "bash", "-ec", script, c.dir).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (c clusterCopy) run(script string) string {
	c.t.Helper()
	out, err := c.try(script)
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// refuses checks that a script fails with a message.
func (c clusterCopy) refuses(script, message string) {
	c.t.Helper()
	if out, err := c.try(script); err == nil || !strings.Contains(out, message) {
		c.t.Fatalf("%s: %v, want a failure with %q:\n%s", script, err, message, out)
	}
}

// await repeats a script until it succeeds.
func (c clusterCopy) await(script string) {
	c.t.Helper()
	c.run("until " + script + "; do sleep 1; done")
}

// follow runs a section of a guide, and waits for the nodes that it starts.
func (c clusterCopy) follow(ref string) {
	c.t.Helper()
	for _, command := range manual.Read(c.t, ref).Commands() {
		c.run(command.Script)
		if strings.Contains(command.Script, " up ") {
			for container := range strings.FieldsSeq(c.run("docker compose ps -q $(docker compose config --services | grep node)")) {
				waitHealthy(c.t, container)
			}
		}
	}
}

// s3 sends a request to node3, which is not the node that a restore writes to.
func (c clusterCopy) s3(secret, method, path, body string, headers ...string) string {
	c.t.Helper()
	node := testnodes.S3{URL: "http://" + c.run("docker compose port node3 9000"), HTTP: http.DefaultClient}
	r, err := node.As("partstore", secret).Do(c.t.Context(), method, path, body, headers...)
	must(c.t, err)
	if r.Status != http.StatusOK {
		c.t.Fatalf("%s %s: %d %s", method, path, r.Status, r.Body)
	}
	return r.Body
}
