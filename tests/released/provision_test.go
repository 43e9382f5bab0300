package released

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// A node with a provisioning document becomes ready in a cluster of an old version, and applies the
// document once the version has risen.
func TestProvisioningWaitsForTheUpgrade(t *testing.T) {
	testtier.Soak(t)
	t.Parallel()
	const secret = "secret-of-the-application"
	var env []string
	old := programsOf(t, releases(t)[metadata.Version6-1])
	c := start(t, testprocess.Config{
		Partd: old.partd, Dir: t.TempDir(), Nodes: 2,
		Own: func(node int) []string { return map[int][]string{1: env}[node] },
	})
	finding := func() string {
		s, err := c.Status(1)
		c.Must(err)
		if i := slices.IndexFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonProvisioning }); i >= 0 {
			return s.Reasons[i].Message
		}
		return ""
	}

	c.rises(old.knows)
	c.obey(old.partctl, "upgrade --hold")
	env = []string{
		"APP_SECRET=" + secret, "PARTSTORE_PROVISION={buckets: {reports: }, keys: {app: {bucket: reports, secret_env: APP_SECRET}}}",
	}
	c.restartAll(today)
	if got := finding(); !strings.Contains(got, "needs a finished upgrade") {
		t.Errorf("the finding is %q", got)
	}
	c.obey(today.partctl, "upgrade --release")
	app := qsclient.Client{Endpoint: c.Endpoint(2), AccessKeyID: "app", SecretAccessKey: secret, HTTP: c.HTTP}
	c.Await("the key works", func() error { return app.PutObject(t.Context(), "reports", "a", strings.NewReader("a"), 1) })
	c.Await("the finding ends", func() error {
		if got := finding(); got != "" {
			return fmt.Errorf("the finding is %q", got)
		}
		return nil
	})
}
