package backuprepair

import (
	"context"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

func TestAPartIsReadOnlyIfItsChunksLeaveDoubt(t *testing.T) {
	part := metadata.OwnedPart{Part: metadata.Part{Layout: layout.Layout{Scheme: layout.Scheme{Data: 4, Parity: 2}}}}
	type verdicts struct{ ifReadSucceeds, ifReadFails bool }
	for chunks, want := range map[chunkCount]verdicts{
		{found: 4, unanswered: 2}:  {false, false},
		{found: 2, unanswered: 1}:  {true, true},
		{found: 3, doubtful: true}: {true, true},
		{found: 3, unanswered: 1}:  {false, true},
		{found: 6, doubtful: true}: {false, true},
	} {
		needsData := func(readable bool) bool {
			s := chunkSearch{Service: &Service{Readable: func(context.Context, metadata.OwnedPart) bool { return readable }}}
			return s.needsData(t.Context(), part, chunks)
		}
		if got := (verdicts{needsData(true), needsData(false)}); got != want {
			t.Errorf("%+v: needs data: %+v, want %+v", chunks, got, want)
		}
	}
}
