package inuse

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

func TestAReportWaitsForEarlierLookups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table Table
		table.Claim(layout.UploadID{1}).Release()
		failed, slow := table.Expect(), table.Expect()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if got := table.Report(ctx); got.Complete || len(got.Uploads) > 0 {
			t.Errorf("while lookups run: %+v", got)
		}

		reports := make(chan Report)
		go func() { reports <- table.Report(t.Context()) }()
		synctest.Wait()
		table.Expect() // it cannot find garbage, and so delays nothing
		failed.Release()
		slow.Found(layout.UploadID{2})
		table.Claim(layout.UploadID{2}) // as a range takes over from its lookup
		slow.Release()
		if got := <-reports; !got.Complete || !slices.Equal(got.Uploads, []layout.UploadID{{2}}) {
			t.Errorf("after the lookups: %+v", got)
		}
	})
}
