package released

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
)

func TestClusterSettingsDuringAnUpgrade(t *testing.T) {
	testtier.Soak(t)
	t.Parallel()
	own := map[int][]string{2: {"PARTSTORE_S3_REGION=own"}}
	old := programsOf(t, releases(t)[metadata.Version10-1])
	c := start(t, testprocess.Config{
		Partd: old.partd, Dir: t.TempDir(), Nodes: 2,
		Own: func(node int) []string { return own[node] },
	})
	expect := func(command string, status int, text string) (printed string) {
		t.Helper()
		c.Await(command, func() error {
			out, got := c.ctl(today.partctl, 1, strings.Fields(command)...)
			if printed = string(out); got != status || !strings.Contains(printed, text) {
				return fmt.Errorf("exit status %d, want %d and %q: %s", got, status, text, out)
			}
			return nil
		})
		return printed
	}

	c.rises(old.knows)
	c.obey(old.partctl, "upgrade --hold")
	c.restartAll(today)
	expect("health", 0, `differently: s3_region is "us-east-1" on node1, but "own" on node2`+"\n")
	expect("config set max_buckets 5", 1, "finished upgrade")
	expect("upgrade --release", 0, "")

	const cure = "config set s3_region own"
	expect("health", 0, "partctl "+cure)
	fromCluster := regexp.MustCompile(`(?m)^\S+ +\S+ +cluster `) // the meaning of a setting can have that word too
	if list := expect("config list", 0, "node2: own (environment)"); fromCluster.MatchString(list) {
		t.Errorf("the upgrade has promoted a value:\n%s", list)
	}
	expect(cure, 0, "remove the variable PARTSTORE_S3_REGION")
	if health := expect("health", 0, ""); strings.Contains(health, "settings_differ") {
		t.Errorf("the finding has not ended:\n%s", health)
	}
}
