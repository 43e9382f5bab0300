//go:build system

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

// clusterCopy is a Compose cluster with its own directory and free ports, so that a test can destroy it.
type clusterCopy struct {
	t   *testing.T
	dir string
}

func newClusterCopy(t *testing.T) clusterCopy {
	c := clusterCopy{t, filepath.Join(t.TempDir(), "backup"+strings.ToLower(rand.Text()))}
	must(t, os.Mkdir(c.dir, 0o755))
	hostPort := regexp.MustCompile(`"127\.0\.0\.1:\$\{.*?\}:`)
	for _, name := range []string{"docker-compose.yml", "docker-compose.three.yml"} {
		text, err := os.ReadFile("../../" + name)
		must(t, err)
		must(t, os.WriteFile(filepath.Join(c.dir, name), hostPort.ReplaceAll(text, []byte(`"127.0.0.1::`)), 0o600))
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.run("docker compose logs --tail 15"))
		}
		c.run("docker compose --profile six down -v")
	})
	return c
}

func (c clusterCopy) run(script string) string {
	c.t.Helper()
	script = strings.ReplaceAll(script, "docker compose ", "compose ")
	out, err := exec.Command("bash", "-ec", `source ../../scripts/lib; compose_dir=$0; cd "$0"`+"\n"+script, c.dir).CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// follow runs a section of a guide, and waits for the nodes that it starts.
func (c clusterCopy) follow(ref string) {
	c.t.Helper()
	for _, command := range manual.Read(c.t, ref).Commands() {
		c.t.Log(command.Script, c.run(command.Script))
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

func TestABackupRestoresTheVolumesAndTheSecrets(t *testing.T) {
	if !*smoke {
		t.Skip("opt-in: needs the image of the compose cluster; run it with scripts/smoke")
	}
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: only root can remove the backup afterwards")
	}
	const showSecrets = "cd .secrets/compose; cat secret_access_key cluster_secret sealing_keys *_token admin_tokens"
	c := newClusterCopy(t)
	c.follow("guides/compose.md#start-the-cluster")
	secrets, key := c.run(showSecrets), c.run("cat .secrets/compose/secret_access_key")
	c.s3(key, http.MethodPut, "/vault", "")

	objects := map[string]string{}
	for _, files := range []string{"docker-compose.yml:docker-compose.three.yml", "docker-compose.yml"} { // six nodes to three, and back
		path := "/vault/" + rand.Text()
		objects[path] = strings.Repeat(rand.Text(), 100_000)
		c.s3(key, http.MethodPut, path, objects[path], "x-amz-server-side-encryption", "AES256")
		c.follow("guides/back-up-and-restore.md#with-docker-compose")
		c.run("docker compose down -v; rm -r .secrets; echo COMPOSE_FILE=" + files + " >.env")

		c.follow("guides/back-up-and-restore.md#restore-the-compose-cluster")
		c.run("docker compose exec -T node1 partctl registry release; docker compose exec -T node1 partctl wait --timeout 1m")
		if c.run(showSecrets) != secrets {
			t.Errorf("%s: the secrets have changed", files)
		}
		for path, want := range objects {
			if c.s3(key, http.MethodGet, path, "") != want {
				t.Errorf("%s: %s has changed", files, path)
			}
		}
	}
}
