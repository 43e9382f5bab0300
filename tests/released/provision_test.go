package released

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// A node with a provisioning document becomes ready beside a node of a release, and applies the
// document once that node is upgraded too.
func TestProvisioningWaitsForTheUpgrade(t *testing.T) {
	testtier.Soak(t)
	t.Parallel()
	const secret = "secret-of-the-application"
	var env []string
	c := start(t, testprocess.Config{
		Partd: programsOf(t, releases(t)[5]).partd, Dir: t.TempDir(), Nodes: 2,
		Own: func(int) []string { return env },
	})
	upgrade := func(node int, settings ...string) {
		env = settings
		c.Must(c.Stop(node))
		c.Use(node, today.partd)
		c.Must(c.Start(node))
		c.AwaitReady()
	}
	finding := func() string {
		s, err := c.Status(1)
		c.Must(err)
		if i := slices.IndexFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonProvisioning }); i >= 0 {
			return s.Reasons[i].Message
		}
		return ""
	}

	upgrade(1, "APP_SECRET="+secret, "PARTSTORE_PROVISION={buckets: {reports: }, keys: {app: {bucket: reports, secret_env: APP_SECRET}}}")
	if got := finding(); !strings.Contains(got, "needs a finished upgrade") {
		t.Errorf("the finding is %q", got)
	}
	upgrade(2)
	app := qsclient.Client{Endpoint: c.Endpoint(2), AccessKeyID: "app", SecretAccessKey: secret, HTTP: c.HTTP}
	c.Await("the key works", func() error { return app.PutObject(t.Context(), "reports", "a", strings.NewReader("a"), 1) })
	c.Await("the finding ends", func() error {
		if got := finding(); got != "" {
			return fmt.Errorf("the finding is %q", got)
		}
		return nil
	})
}
