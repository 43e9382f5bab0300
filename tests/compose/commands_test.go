package compose

import (
	"crypto/rand"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

const startCluster = "docker compose up -d; docker compose exec -T node1 partctl wait"

// storeObject stores an encrypted object, and returns a function that checks it.
func (c clusterCopy) storeObject() (check func()) {
	c.t.Helper()
	key, content := c.run("cat .secrets/compose/secret_access_key"), strings.Repeat(rand.Text(), 10_000)
	c.s3(key, http.MethodPut, "/vault", "")
	c.s3(key, http.MethodPut, "/vault/a", content, "x-amz-server-side-encryption", "AES256")
	return func() {
		c.t.Helper()
		if c.s3(key, http.MethodGet, "/vault/a", "") != content {
			c.t.Error("the object has changed")
		}
	}
}

func TestContainersCanBeCreatedAndStartedLater(t *testing.T) {
	testtier.Soak(t)
	c := newClusterCopy(t)
	c.run("PROMETHEUS_IMAGE=" + c.name() + " GRAFANA_IMAGE=" + c.name() + " docker compose --profile monitoring up --no-start")
	c.run("docker compose --profile monitoring rm --force prometheus grafana")
	c.run("docker compose start secrets node{1..6}; docker compose exec -T node1 partctl wait")
}

func TestNoContainerExitsDuringTheFirstStart(t *testing.T) {
	testtier.Slow(t)
	c := newClusterCopy(t)
	c.run(`docker compose up --abort-on-container-exit >up.log 2>&1 &
		until docker compose exec -T node1 partctl wait; do kill -0 $! || { cat up.log; exit 1; }; sleep 1; done
		kill -0 $!`)
	states := c.run(`docker inspect --format '{{.State.Status}} {{.RestartCount}}' $(docker compose ps -q) | sort -u`)
	if states != "running 0" {
		t.Errorf("the containers' states and restarts are %q", states)
	}
	if user := c.run(`docker inspect --format '{{.Config.User}}' $(docker compose ps -q node1)`); user != "65532:65532" {
		t.Errorf("node1 runs as %q", user)
	}
}

func TestMonitoringStartsAfterItsSecretsExist(t *testing.T) {
	testtier.Soak(t)
	c := newClusterCopy(t)
	// In place of Prometheus, partd prints the file that is mounted for it.
	c.run(`cat >docker-compose.override.yml <<END
services:
  prometheus:
    restart: "no"
    command: [config, keys, --access-key-id, any]
    environment: {PARTSTORE_SECRET_ACCESS_KEY_FILE: /etc/prometheus/metrics_token}
END`)
	c.run("PROMETHEUS_IMAGE=" + c.name() + " docker compose --profile monitoring up -d node1 prometheus")
	c.await(`docker compose --profile monitoring logs prometheus | grep -F "$(cat .secrets/compose/metrics_token)"`)
}

func TestBuildingOneNodeReplacesItsImage(t *testing.T) {
	testtier.Soak(t)
	c := newClusterCopy(t)
	c.run(`scripts/make-env; printf 'FROM partstore:local\nLABEL rebuilt=yes\n' >Dockerfile`)
	for _, node := range []string{"node1", "node5"} {
		docker(t, "tag", "partstore:local", c.name())
		c.run("docker compose up -d " + node + "; docker compose up -d --build --no-deps " + node)
		if c.run(`docker inspect --format '{{.Config.Labels.rebuilt}}' $(docker compose ps -q `+node+")") != "yes" {
			t.Errorf("%s still has the old image", node)
		}
	}
}

func TestAnOlderClusterKeepsItsDataAndCanLoseNode1(t *testing.T) {
	testtier.Soak(t)
	loseNode1 := manual.Read(t, "guides/compose.md#lose-a-nodes-drive").Commands()[0].Script
	for _, release := range []struct{ name, commit, prepare string }{
		{"0.4", "69d3fa33", "scripts/make-env"},
		{"0.5", "6bc6c3e2", ""},
	} {
		t.Run(release.name, func(t *testing.T) {
			c := newClusterCopy(t)
			older, err := c.try(`git -C "$root" show ` + release.commit + ":docker-compose.yml")
			if err != nil {
				t.Skipf("SKIPPED: the Compose file of %s needs the Git history: %s", release.name, older)
			}
			c.useFile(older)
			c.run(release.prepare + "\n" + startCluster)
			checkObject := c.storeObject()
			c.useFile(c.run(`cat "$root/docker-compose.yml"`))
			c.run(startCluster)
			checkObject()

			if exec.Command("docker", "compose", "version").Run() == nil { // v2 passes on the mounts of the old container
				c.run("docker compose rm -sf secrets")
			}
			c.run(strings.ReplaceAll(loseNode1, "PROJECT", c.name()))
			checkObject()
		})
	}
}

func TestLostSecretsAreNotReplaced(t *testing.T) {
	testtier.Slow(t)
	c := newClusterCopy(t)
	c.run(startCluster)
	checkObject := c.storeObject()
	c.run("docker compose down; mv .secrets saved")
	c.refuses("make up", "secrets are missing")
	c.refuses("cp .env.example .env; make up", "secrets are missing")
	c.run("test ! -e .secrets; rm .env")
	c.run("docker compose up -d")
	for _, service := range []string{"secrets", "node1", "node6"} {
		c.await("docker compose logs " + service + " | grep 'secrets are missing'")
	}
	c.run("rmdir .secrets/compose; mv -T saved/compose .secrets/compose") // rmdir fails if anything was generated
	c.run("docker compose up -d --force-recreate; docker compose exec -T node1 partctl wait")
	checkObject()
}

func TestThreeNodesAreRefusedForAClusterOfSix(t *testing.T) {
	testtier.Soak(t)
	c := newClusterCopy(t)
	for _, before := range []string{startCluster, "docker compose down"} {
		c.run(before)
		c.refuses("make up PROFILES=three", "has six nodes")
		c.run("test ! -e .env")
	}
	c.run("scripts/down -v; make up PROFILES=three; make up PROFILES=three")
	c.run("docker compose run --rm partload --ops 10 --verify")
}

func TestPartloadWritesItsFilesForTheOwnerOfTheClone(t *testing.T) {
	testtier.Soak(t)
	c := newClusterCopy(t)
	c.run(`[ "$UID" != 0 ] || chown 1234:1234 .; chmod 700 .`)
	c.run(startCluster)
	c.run("docker compose run --rm partload --api s3 --ops 10 --ledger run.ledger --report report.html")
	c.run("grep -q http://node6:9000 run.ledger; docker compose run --rm partload verify --ledger run.ledger")
	if owners := c.run("stat -c %u . run.ledger report.html | sort -u"); len(strings.Fields(owners)) != 1 {
		t.Errorf("the clone, the ledger and the report have the owners %q", owners)
	}
	c.run("docker compose run --rm partload --ops 10 --verify") // needs a temporary file
}
