package released

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
)

func TestAnOlderReleaseIsToldThatItCannotJoin(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, r := range runnableReleases(t) {
		if r.Version >= int(metadata.Version9) && r.Version < int(today.knows) {
			t.Run(r.String(), func(t *testing.T) { refusesJoin(t, programsOf(t, r)) })
		}
	}
}

func refusesJoin(t *testing.T, old programs) {
	env := []string{"PARTSTORE_PEER_TLS=on", "PARTSTORE_ADMIN_TOKEN=the-token-of-the-join-test"}
	c := start(t, testprocess.Config{Partd: today.partd, Dir: t.TempDir(), Nodes: 1, Env: env})
	c.rises(today.knows)
	joinToken, err := c.Admin(1).Invite(t.Context(), time.Hour)
	c.Must(err)

	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	dir := t.TempDir()
	out, err := exec.CommandContext(ctx, old.partd, "join", joinToken.Address, "--token", joinToken.Token, "--data-dir", dir).CombinedOutput()
	if saved, _ := os.ReadDir(dir); err == nil || len(saved) > 0 || !strings.Contains(string(out), "too old for cluster version") {
		t.Errorf("join: %v, and it saved %v\n%s", err, saved, out)
	}
}
