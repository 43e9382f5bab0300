package linearizability

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/node/admin"
)

// membersInterval is the time between two requests for the member list, and the timeout of each.
const membersInterval = 500 * time.Millisecond

// readCounts holds the number of recorded reads to which each node gave a definite response.
type readCounts [nodes + 1]atomic.Int64

// countNonVoterReads runs until ctx ends, and returns how many recorded reads certainly went through a non-voter. Roles change during
// a round, so a read counts only if it began and ended between two member lists of the same version.
func (c *cluster) countNonVoterReads(ctx context.Context) (total int64) {
	var version uint64
	var reads int64 // through the non-voters of that version
	for turn := 0; ctx.Err() == nil; turn++ {
		asking, cancel := context.WithTimeout(ctx, membersInterval)
		list, err := c.Admin(1 + turn%nodes).Members(asking)
		cancel()
		counts := new(readCounts)
		c.reads.Store(counts)
		pause(ctx, membersInterval)
		if err != nil {
			continue
		}
		if list.Version == version {
			total += reads
		}
		version, reads = list.Version, counts.ofNonVoters(list)
	}
	return total
}

func (r *readCounts) ofNonVoters(list admin.MemberList) (sum int64) {
	for _, m := range list.Members {
		var node int
		if _, err := fmt.Sscanf(m.Name, "node%d", &node); err == nil && m.Alive && m.Role == admin.RoleNonvoter {
			sum += r[node].Load()
		}
	}
	return sum
}
