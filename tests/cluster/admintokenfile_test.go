package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestTheAdminTokenIsReloaded(t *testing.T) {
	testtier.Gate(t)
	const first, second = "the-first-token-of-the-test", "the-second-token-of-the-test"
	path := filepath.Join(t.TempDir(), "token")
	write := func(token string) {
		if err := os.WriteFile(path, []byte(token), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(first)
	file := node.FollowTokenFile(path, first)
	c := startNodes(t, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.AdminToken, cfg.AdminTokenFile = first, file })
	operator, err := admin.NewClient("http://"+c.Addrs(1).Admin, first)
	c.Must(err)
	operator.FollowToken(path)

	write(second)
	awaitCodes(c, operator, "admin_token")
	if backup, err := admin.BeginBackup.Call(t.Context(), operator, admin.None{}); err != nil || backup.Node.TokenSetting != second {
		t.Errorf("a backup has the token %q, %v", backup.Node.TokenSetting, err)
	}

	write("")
	c.Must(errors.Join(c.Stop(1), c.Start(1))) // as when partd reopens its node
	awaitCodes(c, operator, "admin_token", admin.ReasonAdminTokenUnusable)
	expectDoctorFailure(c, operator, "is empty")
	for _, token := range []string{"", first} {
		refused, err := admin.NewClient("http://"+c.Addrs(1).Admin, token)
		c.Must(err)
		if _, err := refused.Status(t.Context()); !errors.Is(err, admin.ErrUnauthorized) {
			t.Errorf("token %q: %v", token, err)
		}
	}
	write(first)
	awaitCodes(c, operator, "admin_token")
}
