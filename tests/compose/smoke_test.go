package compose

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
)

var (
	smoke = flag.Bool("smoke", false, "test the compose cluster, which must be up")
	seed  = flag.Uint64("seed", uint64(time.Now().UnixNano()), "seed of the payload")
)

const (
	nodes         = 6
	healthTimeout = testwait.Timeout
)

func TestKilledNodeCostsNothing(t *testing.T) {
	testtier.Slow(t)
	if !*smoke {
		t.Skip("opt-in: needs the compose cluster; run it with scripts/smoke")
	}
	t.Logf("seed %d", *seed)
	random := rand.NewChaCha8([32]byte{byte(*seed), byte(*seed >> 8), byte(*seed >> 16), byte(*seed >> 24)})
	sizes := []int{4 << 20, 5<<20 + 1, 4<<20 + 65537}
	var payload []byte
	for _, n := range sizes {
		payload = append(payload, make([]byte, n)...)
	}
	random.Read(payload)

	c := openCluster(t)
	bucket, key := fmt.Sprintf("smoke-%d", *seed), "a photo of three parts"
	must(t, c[1].CreateBucket(t.Context(), bucket))
	id, err := c[1].Initiate(t.Context(), bucket, key)
	must(t, err)
	var parts []qsclient.Part
	for i, rest := 0, payload; i < len(sizes); i++ {
		_, err := c[i+1].PutPart(t.Context(), bucket, key, id, i, bytes.NewReader(rest[:sizes[i]]), int64(sizes[i]))
		must(t, err)
		parts = append(parts, qsclient.Part{Number: i})
		rest = rest[sizes[i]:]
	}

	const victim = 2
	container := container(t, victim)
	docker(t, "kill", "--signal", "KILL", container)
	t.Cleanup(func() { docker(t, "start", container) })
	must(t, c[3].Complete(t.Context(), bucket, key, id, parts))
	for node := 1; node <= nodes; node++ {
		if node == victim {
			continue
		}
		if !bytes.Equal(read(t, c[node], bucket, key), payload) {
			t.Errorf("node%d gives other bytes while node%d is dead", node, victim)
		}
	}

	docker(t, "start", container)
	waitHealthy(t, container)
	if !bytes.Equal(read(t, c[victim], bucket, key), payload) {
		t.Errorf("node%d gives other bytes after its restart", victim)
	}
	var answer *qsclient.Error
	if _, err := c[victim].ListParts(t.Context(), bucket, key, id, -1, 1); !errors.As(err, &answer) || answer.Status != http.StatusNotFound {
		t.Errorf("List Parts of the completed upload = %v, want 404", err)
	}
	must(t, c[victim].DeleteObject(t.Context(), bucket, key))
	must(t, c[1].DeleteBucket(t.Context(), bucket))
}

// Whoever may ask the engine about a container learns no secret by that.
func TestTheEngineKnowsNoSecret(t *testing.T) {
	testtier.Slow(t)
	if !*smoke {
		t.Skip("opt-in: needs the compose cluster; run it with scripts/smoke")
	}
	known := docker(t, "inspect", container(t, 1))
	for _, name := range []string{"secret_access_key", "cluster_secret", "sealing_keys", "admin_token", "read_token", "metrics_token"} {
		if secret := secrets(t)[name]; len(secret) < 16 || strings.Contains(known, secret) {
			t.Errorf("%s has %d bytes; docker inspect shows it: %v", name, len(secret), strings.Contains(known, secret))
		}
	}
}

// openCluster returns a client of each node, by number, as .env describes them.
func openCluster(t *testing.T) map[int]*qsclient.Client {
	t.Helper()
	b, err := os.ReadFile("../../.env")
	if err != nil {
		t.Fatalf("%v; scripts/smoke starts the cluster", err)
	}
	env := map[string]string{}
	for line := range strings.Lines(string(b)) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
			env[name] = value
		}
	}
	t.Cleanup(func() {
		for node := 1; t.Failed() && node <= nodes; node++ {
			t.Logf("node%d:\n%s", node, docker(t, "logs", "--tail", "50", container(t, node)))
		}
	})
	clients := map[int]*qsclient.Client{}
	for node := 1; node <= nodes; node++ {
		clients[node] = &qsclient.Client{
			Endpoint:        "http://127.0.0.1:" + env[fmt.Sprintf("PARTSTORE_PORT_%d", node)],
			AccessKeyID:     env["PARTSTORE_ACCESS_KEY_ID"],
			SecretAccessKey: secrets(t)["secret_access_key"],
			HTTP:            http.DefaultClient,
		}
	}
	return clients
}

// secrets returns those of the cluster by the names of their files.
func secrets(t *testing.T) map[string]string {
	t.Helper()
	const dir = "../../.secrets/compose"
	files, err := os.ReadDir(dir)
	must(t, err)
	secrets := map[string]string{}
	for _, f := range files {
		b, err := os.ReadFile(filepath.Join(dir, f.Name()))
		must(t, err)
		secrets[f.Name()] = string(b)
	}
	return secrets
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, c *qsclient.Client, bucket, key string) []byte {
	t.Helper()
	r, err := c.GetObject(t.Context(), bucket, key, "")
	must(t, err)
	defer r.Close()
	b, err := io.ReadAll(r)
	must(t, err)
	return b
}

// container is the ID of a node's container.
func container(t *testing.T, node int) string {
	t.Helper()
	return docker(t, "ps", "--all", "--quiet",
		"--filter", "label=com.docker.compose.service="+fmt.Sprintf("node%d", node),
		"--filter", "ancestor=partstore:local")
}

func docker(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command("docker", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("docker %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// waitHealthy waits until a container's own health check passes.
func waitHealthy(t *testing.T, container string) {
	t.Helper()
	awaitContainer(t, container, "healthy", func() bool {
		return docker(t, "inspect", "--format", "{{.State.Health.Status}}", container) == "healthy"
	})
}

// awaitContainer waits for a state of a container, and prints its log if it does not get there.
func awaitContainer(t *testing.T, container, state string, ok func() bool) {
	t.Helper()
	if err := testwait.Poll(healthTimeout, testwait.True(ok)); err != nil {
		t.Fatalf("container %s is not %s: %v\n%s", container, state, err, docker(t, "logs", "--tail", "50", container))
	}
}
