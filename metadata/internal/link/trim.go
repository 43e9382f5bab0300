package link

import "github.com/hashicorp/raft"

// trimSize limits the total size of the entries in one AppendEntries request, in bytes. hashicorp/raft limits only
// their number. It abandons a request after CallTimeout and then resends the same entries, so MaxEntries large
// entries would never arrive over a slow link.
const trimSize = 1 << 20

// trim drops the entries that exceed trimSize from a request, but always keeps the first. Raft continues after the
// last entry that remains in the request, so it sends the dropped entries next.
func trim(args *raft.AppendEntriesRequest) {
	size := 0
	for i, e := range args.Entries {
		if size += len(e.Data); size > trimSize && i > 0 {
			args.Entries = args.Entries[:i]
			return
		}
	}
}
