package monitoring

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcert"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testprometheus"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
	"github.com/partstore/partstore/node/datadir"
)

// A Prometheus that scrapes a cluster has an answer to every query of the boards.
func TestEveryPanelShowsSomething(t *testing.T) {
	testtier.Gate(t)
	if _, err := exec.LookPath("prometheus"); err != nil {
		t.Skip("SKIPPED: there is no prometheus; Debian has it in the package of that name")
	}
	t.Parallel()
	c, work := startWatched(t)
	backUp(t, c)
	prometheus := testprometheus.Start(t, testprometheus.Config{
		Targets: []string{c.Addrs(1).Admin, c.Addrs(2).Admin, c.Addrs(3).Admin}, Interval: time.Second,
	})
	for _, b := range readBoards(t) {
		for _, p := range b.Panels {
			for legend, query := range p.Lines {
				query = strings.NewReplacer("$job", "partstore", "$__rate_interval", "5s").Replace(query)
				c.Await(fmt.Sprintf("%s, %s, %s", b.Title, p.Title, legend), func() error {
					return errors.Join(work(), prometheus.Has(query)) // rates are of what goes on
				})
			}
		}
	}
}

func backUp(t *testing.T, c *testcluster.Cluster) {
	token, err := os.ReadFile(filepath.Join(c.Dir(1), datadir.TokenName))
	c.Must(err)
	client, err := admin.NewClient("http://"+c.Addrs(1).Admin, strings.TrimSpace(string(token)))
	c.Must(err)
	dir := t.TempDir()
	b, err := nodebackup.Create(t.Context(), client, dir, nodebackup.CreateOptions{Progress: func(nodebackup.Status) {}})
	c.Must(err, "back up the cluster")
	_, err = admin.ReportBackupRun.Call(t.Context(), client, admin.BackupRun{
		Stage: admin.BackupEnded, OffSite: true, Directory: dir, Number: uint64(b.Number), Created: b.Created, Complete: true, Copied: true,
	})
	c.Must(err, "report an off-site copy")
}

// startWatched starts a cluster whose nodes have all that a metric can be about. Work has
// it write, read and refuse something.
func startWatched(t *testing.T) (c *testcluster.Cluster, work func() error) {
	const bucket = "watched"
	dir, pair := t.TempDir(), testcert.New(t, time.Hour) // its end is a finding
	cert, key := pair.Write(t, dir)
	c = testcluster.Start(t, 3, layout.Scheme{}, func(cfg *node.Config) {
		cfg.OutGrace = 20 * time.Second // the leader looks for what is wrong eight times in that
		cfg.ClientTLSCert, cfg.ClientTLSKey, cfg.BackupDir = cert, key, dir
	})
	client := c.Client(1)
	client.Endpoint = "https://" + c.Addrs(1).Client
	client.HTTP = &http.Client{Transport: &http.Transport{TLSClientConfig: testcert.Trusting(pair)}}
	return c, func() error {
		_ = client.CreateBucket(t.Context(), bucket) // refused from the second time on
		if err := client.PutObject(t.Context(), bucket, "k", bytes.NewReader(make([]byte, 200_000)), 200_000); err != nil {
			return err
		}
		body, err := client.GetObject(t.Context(), bucket, "k", "")
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, body)
		return errors.Join(err, body.Close())
	}
}
