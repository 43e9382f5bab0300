package backuprepair

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

func TestRemnantsAreFreedOnlyAtFullRedundancy(t *testing.T) {
	scheme := layout.Scheme{Data: 2, Parity: 1}
	view := &layout.View{Groups: []layout.Group{{Purpose: layout.Purpose{Scheme: scheme}, Slots: []layout.DriveID{{1}, {2}, {3}}}}}
	old := metadata.OwnedPart{Part: metadata.Part{Layout: layout.Layout{Scheme: scheme, Size: 1 << 22, Slots: []uint8{0, 1, 2}, Durable: 7}}}
	for name, change := range map[string]func(*metadata.Part, *chunkCount){
		"complete":               func(*metadata.Part, *chunkCount) {},
		"not switched":           func(p *metadata.Part, _ *chunkCount) { p.Layout.Attempt = old.Layout.Attempt },
		"other content":          func(p *metadata.Part, _ *chunkCount) { p.ETag[0]++ },
		"a chunk is not durable": func(p *metadata.Part, _ *chunkCount) { p.Layout.Durable = 3 },
		"a drive is silent":      func(_ *metadata.Part, c *chunkCount) { *c = chunkCount{found: 2, unanswered: 1} },
		"narrow": func(p *metadata.Part, c *chunkCount) {
			p.Layout.Scheme.Data, p.Layout.Slots, p.Layout.Durable = 1, []uint8{0, 1}, 3
			c.found = 2
		},
	} {
		p, chunks := old.Part, chunkCount{found: 3}
		p.Layout.Attempt = layout.AttemptID{1}
		change(&p, &chunks)
		if freed := replacesAtFullWidth(view, p, old) && chunks.isComplete(p.Layout); freed != (name == "complete") {
			t.Errorf("%s: freed = %t", name, freed)
		}
	}
}
