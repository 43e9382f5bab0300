package released

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// replacesRootSince is the version of a cluster from which on its first root key can be disabled.
const replacesRootSince = metadata.Version5

// makeOtherRoot has a lone node of a release replace its root key, and be killed.
func makeOtherRoot(t *testing.T, p programs, dir string) (key *admin.NewKey) {
	t.Helper()
	c := startAlone(t, p.partd, dir)
	c.rises(p.knows)
	out, _ := c.ctl(p.partctl, 1, words("key create usr-root -o json")...)
	c.Must(json.Unmarshal(out, &key))
	c.obey(p.partctl, "key disable "+c.AccessKeyID)
	c.Must(c.Kill(1))
	c.Must(os.Remove(c.Log(1)))
	return key
}

// openOtherRoot checks that today's program takes the new root key, and only that.
func openOtherRoot(t *testing.T, dir string, key *admin.NewKey) {
	t.Helper()
	c := startAlone(t, today.partd, dir)
	if err := c.Client(1).CreateBucket(t.Context(), bucket); qsclient.StatusOf(err) != http.StatusUnauthorized {
		t.Errorf("with the disabled root key: %v", err)
	}
	c.AccessKeyID, c.SecretAccessKey = key.ID, key.Secret
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
}

// anyRoot takes the ID of the root key out of an answer: each start of a test has its own.
func (c *cluster) anyRoot(answer []byte) []byte {
	return bytes.ReplaceAll(answer, []byte(c.AccessKeyID), []byte("ROOT"))
}
