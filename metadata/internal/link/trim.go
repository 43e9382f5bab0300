package link

import "github.com/hashicorp/raft"

// trimSize limits the total size of the entries in one AppendEntries request, in bytes. hashicorp/raft limits only
// the number of entries. It abandons a request after a timeout (CallTimeout) and then resends the same entries, so
// a request with many large entries would never arrive over a slow link.
const trimSize = 1 << 20

// trim drops entries from the end of a request until the rest fit in trimSize, but always keeps the first entry.
// It modifies args in place. After a successful append, Raft looks at args.Entries to see which entries the
// follower has received, so its next request starts with the dropped entries.
func trim(args *raft.AppendEntriesRequest) {
	size := 0
	for i, e := range args.Entries {
		if size += len(e.Data); size > trimSize && i > 0 {
			args.Entries = args.Entries[:i]
			return
		}
	}
}
