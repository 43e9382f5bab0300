package node_test

import (
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
)

func TestAnUploadSurvivesWhileAnotherNodeReceivesItsPart(t *testing.T) {
	t.Parallel()
	const maxIdle = 2 * time.Second
	ctx, c := t.Context(), testcluster.Start(t, 2, layout.Scheme{}, func(cfg *node.Config) { cfg.MaxUploadIdle = maxIdle })
	follower := c.Client(1)
	if c.Node(1).Leading() {
		follower = c.Client(2)
	}
	c.Must(follower.CreateBucket(ctx, "bucket"))
	slow, err := follower.Initiate(ctx, "bucket", "slow")
	c.Must(err)
	body, sender := io.Pipe()
	stored := make(chan error, 1)
	go func() {
		_, err := follower.PutPart(ctx, "bucket", "slow", slow, 0, body, 2)
		stored <- err
	}()
	_, err = io.WriteString(sender, "a")
	c.Must(err)

	// The second upload is newer than the slow one, and the scan for idle uploads reaches it later. So once it has
	// been aborted, the scan has already considered the slow upload.
	unused, err := follower.Initiate(ctx, "bucket", "unused")
	c.Must(err)
	c.Eventually("the unused upload is aborted", func() bool {
		_, err := follower.ListParts(ctx, "bucket", "unused", unused, 0, 1)
		return qsclient.StatusOf(err) == http.StatusNotFound
	})
	_, err = io.WriteString(sender, "b")
	c.Must(err)
	c.Must(sender.Close())
	c.Must(<-stored, "store the slow part")
}
