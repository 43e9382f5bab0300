package replicate

import (
	"fmt"
	"net/http"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// Header marks the requests that replication sends to an ordinary bucket. Its value is the feed ID.
const Header = "X-Partstore-Replication"

func feedText(feed metadata.FeedID) string { return fmt.Sprintf("%016x", uint64(feed)) }

// Admit refuses a replication request that could form a loop, or that comes from the former source
// of a promoted replica. HEAD passes, because its response could not say what is wrong.
func Admit(b metadata.Bucket, method string, h http.Header) error {
	switch from := h[Header]; {
	case len(from) == 0 || method == http.MethodHead:
		return nil
	case b.Source != 0 && !b.Replica && from[0] == feedText(b.Source):
		return object.Refuse(ErrInvalid, "This bucket was a replica of the sender and has been promoted. Delete the replication configuration of the old source.")
	case b.Replicated:
		return object.Refuse(ErrInvalid, "This bucket replicates to another store, so it does not accept replication: the copies could form a loop.")
	}
	return nil
}
