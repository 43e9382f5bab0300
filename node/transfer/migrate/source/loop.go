package source

import (
	"io"
	"net/http"

	"github.com/partstore/partstore/node/transfer/remote"
)

// loopHeader has the ID of the cluster that reads a bucket into its own bucket of the same name.
const loopHeader = "X-Partstore-Migration"

const loopError = `<?xml version="1.0" encoding="UTF-8"?>
<Error><Code>LoopDetected</Code><Message>The target's URL leads to this cluster, so the bucket would be migrated from itself. ` +
	`Give the target an address that leads to the source.</Message></Error>`

// MarkLoops returns a client whose requests RefuseLoops refuses if they lead to the given bucket of the given cluster.
func MarkLoops(c *remote.Client, cluster, bucket string) *remote.Client {
	if c.Bucket() == bucket {
		return c.WithHeader(loopHeader, cluster)
	}
	return c
}

// RefuseLoops refuses the requests that a cluster's migration sends to its own destination. Each would
// cause another one. That happens when the source's host name is pointed at the cluster to switch clients.
func RefuseLoops(cluster string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if from := r.Header[loopHeader]; len(from) == 0 || from[0] != cluster {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/xml")
		w.WriteHeader(http.StatusLoopDetected)
		io.WriteString(w, loopError)
	})
}
