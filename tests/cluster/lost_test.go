package cluster

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// awaitLost waits until health and the list, in pages of one, agree on the lost keys.
func awaitLost(c *testcluster.Cluster, want ...string) {
	c.T.Helper()
	c.Await(fmt.Sprintf("the lost keys are %q", want), func() (err error) {
		var keys []string
		var page admin.LostList
		for more := true; more; more = page.Next != "" {
			if page, err = admin.ListLost.Call(c.T.Context(), c.Admin(1), admin.LostQuery{Limit: 1, After: page.Next}); err != nil {
				return err
			}
			for _, o := range page.Objects {
				keys = append(keys, o.Key)
			}
		}
		s, err := c.Admin(1).Status(c.T.Context())
		critical := s.Health != admin.HealthOK && slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool {
			return r.Code == admin.ReasonObjectsLost && r.Severity == admin.SeverityCritical
		})
		if err == nil && (!slices.Equal(keys, want) || critical != (len(want) > 0)) {
			err = fmt.Errorf("listed %q; findings: %+v", keys, s.Reasons)
		}
		return err
	})
}

func putText(c *testcluster.Cluster, key, text string) {
	c.Must(c.Client(1).PutObject(c.T.Context(), bucket, key, strings.NewReader(text), int64(len(text))))
}

func canDownload(c *testcluster.Cluster, key string) bool {
	body, err := c.Client(1).GetObject(c.T.Context(), bucket, key, "")
	if err == nil {
		defer body.Close()
		_, err = io.Copy(io.Discard, body)
	}
	return err == nil
}

// startWithUnreadableList starts the node while its list of lost parts is damaged, and then puts the list back.
func startWithUnreadableList(c *testcluster.Cluster) {
	file := filepath.Join(c.Dir(1), "lost.json")
	c.Must(os.Rename(file, file+".aside"))
	c.Must(os.WriteFile(file, []byte("\x00"), 0o600))
	c.Must(c.Start(1))
	c.WaitReady()
	s, err := c.Admin(1).Status(c.T.Context())
	if err != nil || s.Health == admin.HealthOK || !hasFinding(s, admin.ReasonObjectsLost) {
		c.T.Errorf("health is %s with %+v, %v", s.Health, s.Reasons, err)
	}
	if page, err := admin.ListLost.Call(c.T.Context(), c.Admin(1), admin.LostQuery{}); err != nil || len(page.Incomplete) != 1 {
		c.T.Errorf("the list is %+v, %v; want it marked as incomplete", page, err)
	}
	c.Must(os.Rename(file+".aside", file))
}

func TestLostObjectsAreListedUntilTheyAreReplaced(t *testing.T) {
	testtier.Gate(t)
	c, ctx := startNodes(t, 1, layout.Scheme{}), t.Context()
	c.Must(c.Client(1).CreateBucket(ctx, bucket))
	putText(c, "photo", "a holiday photo")
	putText(c, "sound", "not damaged")
	response, err := c.Client(1).Do(ctx, qsclient.Request{
		Method: http.MethodPut, Bucket: bucket, Key: "copy", Header: http.Header{"X-Qs-Copy-Source": {"/" + bucket + "/photo"}},
	})
	c.Must(err)
	response.Body.Close()
	upload, err := c.Client(1).Initiate(ctx, bucket, "video")
	c.Must(err)
	_, err = c.Client(1).PutPart(ctx, bucket, "video", upload, 1, strings.NewReader("first part"), 10)
	c.Must(err)
	c.Damage(1, []byte("a holiday photo"))
	c.Damage(1, []byte("first part"))

	if canDownload(c, "photo") {
		t.Fatal("the damaged object was served")
	}
	awaitLost(c, "copy", "photo")
	scrubAll(c, 1)
	c.Eventually("both parts are saved", func() bool {
		b, _ := os.ReadFile(filepath.Join(c.Dir(1), "lost.json"))
		return strings.Count(string(b), "attempt") == 2
	})
	c.Must(c.Kill(1))
	startWithUnreadableList(c)
	awaitLost(c, "copy", "photo", "video")
	if _, err := admin.ListLost.Call(ctx, c.Admin(1), admin.LostQuery{After: "copy"}); err == nil {
		t.Error("a key was accepted as a cursor")
	}

	putText(c, "photo", "from the backup")
	c.Must(c.Client(1).Abort(ctx, bucket, "video", upload))
	awaitLost(c, "copy")
	c.Must(c.Client(1).DeleteObject(ctx, bucket, "copy"))
	awaitLost(c)
}

func TestAnOfflineNodeNeitherCausesNorClearsALoss(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, layout.Scheme{Data: 1, Parity: 2}, func(cfg *node.Config) { cfg.HealInterval = 100 * time.Millisecond })
	const text = "a holiday photo"
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	putText(c, "photo", text)
	waitUntilWhole(c, 1, map[string][]byte{"photo": nil})
	c.Must(c.Stop(3))
	c.Damage(1, []byte(text))
	c.Damage(2, []byte(text))
	c.Eventually("healing has failed on both nodes", func() bool {
		s, err := c.Admin(1).Status(t.Context())
		return err == nil && (len(s.Unhealed) == 2 || canDownload(c, "photo"))
	})
	if list, err := admin.ListLost.Call(t.Context(), c.Admin(1), admin.LostQuery{}); err != nil || len(list.Objects) > 0 || len(list.Incomplete) != 1 {
		t.Fatalf("with the good copy offline: %+v, %v", list, err)
	}

	undo := c.Damage(3, []byte(text))
	c.Must(c.Start(3))
	awaitLost(c, "photo")
	c.Must(c.Stop(3))
	c.Must(c.Stop(1))
	c.Must(c.Start(1))
	awaitLost(c, "photo")

	undo()
	c.Must(c.Start(3))
	awaitLost(c)
	waitUntilWhole(c, 1, map[string][]byte{"photo": nil})
}
