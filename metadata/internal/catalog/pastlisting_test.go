package catalog

import (
	"fmt"
	"slices"
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
)

func TestListPastShowsWhatARestoreLeaves(t *testing.T) {
	x, ctx := newRestoreBench(t), t.Context()
	then := map[string]objects.Object{"unversioned": x.put("unversioned")}
	x.versioning(objects.VersioningEnabled)
	for _, key := range []string{"changed", "d/", "d//x", "d/e/f", "d0", "deleted", "emptied/x", "lost", "lost", "many/z"} {
		x.mark()
		then[key] = x.put(key)
	}
	x.want(x.c.DeleteObject(ctx, "b", "emptied/x"), nil)
	to := x.mark()
	for _, key := range []string{"changed", "emptied/x", "lost", "new/x"} {
		x.put(key)
	}
	for i := range 4100 { // more keys than the listing reads from one snapshot
		x.put(fmt.Sprint("many/", i))
	}
	x.want(x.c.DeleteObject(ctx, "b", "deleted"), nil)
	x.destroy(then["lost"])

	check := func(prefix string, want ...string) {
		t.Helper()
		var got []string
		for after := ""; ; {
			page, err := x.c.ListPast(ctx, transfer.RestoreRequest{Bucket: "b", Prefix: prefix, To: to}, after, 1)
			if x.want(err, nil); len(page) == 0 {
				break
			}
			e, mark := page[0], ""
			switch o := then[e.Key]; {
			case e.Folder:
				mark = "*"
			case e.Lost:
				mark = "?"
			case e.Version != o.Version():
				t.Errorf("%s has version %s, want %s", e.Key, e.Version, o.Version())
			case e.Differs:
				mark = "!"
			}
			got, after = append(got, e.Key+mark), e.Key
		}
		if !slices.Equal(got, want) {
			t.Errorf("prefix %q: got %q, want %q", prefix, got, want)
		}
	}
	check("", "changed!", "d/*", "d0", "deleted!", "lost?", "many/*", "unversioned")
	check("d/", "d/", "d//*", "d/e/*")
	check("new/")
	if r := x.restore(transfer.RestoreRequest{To: to, Inexact: true}); r.Restored != 2 || r.Skipped != 1 || r.Deleted != 4102 {
		t.Errorf("the restore: %+v", r)
	}
	check("", "changed", "d/*", "d0", "deleted", "lost?", "many/*", "unversioned")
}
