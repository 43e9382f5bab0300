package compose

import (
	"crypto/rand"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestABackupRestoresTheVolumesAndTheSecrets(t *testing.T) {
	testtier.Slow(t)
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
