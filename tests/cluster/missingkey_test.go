package cluster

import (
	"net/http"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// One node has another key-encryption key. That matters only while an object needs the other one.
func TestAMissingEncryptionKeyFailsHealthAndDoctor(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 2, layout.Scheme{}, func(cfg *node.Config) {
		if cfg.Name == "node2" {
			cfg.SealingKeys = datadir.NewSecrets().SealingKeys
		}
	})
	client, operator := c.Client(1), c.Admin(1)
	c.Must(client.CreateBucket(t.Context(), bucket))
	c.Eventually("an SSE-S3 object", func() bool {
		r, err := c.S3(1).Do(t.Context(), http.MethodPut, "/"+bucket+"/secret", "text", "X-Amz-Server-Side-Encryption", "AES256")
		c.Must(err)
		return r.Status == http.StatusOK
	})
	awaitCodes(c, operator, "encryption", admin.ReasonKeyMissing)
	status, err := operator.Status(t.Context())
	c.Must(err)
	if missing := status.Upkeep.KeysMissing; status.Health == admin.HealthOK || len(missing) != 1 || missing[0].Name != "node2" {
		t.Errorf("health %s, keys missing on %v", status.Health, missing)
	}
	checks, err := operator.Doctor(t.Context())
	c.Must(err)
	if !slices.ContainsFunc(checks.Checks, func(c admin.Check) bool { return c.Node == "node2" && c.Check == "encryption keys" && !c.OK }) {
		t.Errorf("doctor found %+v", checks)
	}
	c.Must(client.DeleteObject(t.Context(), bucket, "secret"))
	awaitCodes(c, operator, "encryption")
}
