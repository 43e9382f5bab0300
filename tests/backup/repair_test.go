package backup

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// repaired is the output of "partctl backup repair".
type repaired struct {
	StoredParts int `json:"stored_parts"`
	Missing     []struct {
		Bucket, Key string
		Version     string `json:"version_id"`
		Upload      string `json:"upload_id"`
	}
}

// loseDrives erases random drives at the same time, on different nodes, and replaces them with empty ones.
func (x *trial) loseDrives(count int) {
	lost := map[int]string{}
	for _, i := range x.faults.Perm(x.Nodes())[:count] {
		lost[i+1] = pick(x.faults, x.Config().DriveDirs(i + 1)[1:])
	}
	for i := 1; i <= x.Nodes(); i++ {
		x.Must(x.Kill(i))
	}
	for _, dir := range lost {
		x.Must(os.RemoveAll(dir))
	}
	for i := 1; i <= x.Nodes(); i++ {
		x.Must(x.Start(i))
	}
	x.AwaitReady()
	x.AwaitStatus(1, "the drives are missed", func(s admin.Status) bool { return s.Stores.Missing == count })
	for node, dir := range lost {
		x.partctl(0, nil, "drive", "replace", fmt.Sprintf("node%d:%s", node, dir), "--with", dir,
			"--allow-unmounted", "--override", "allow-data-loss", "--yes")
	}
}

// loseObjects loses one drive more than the scheme survives, and returns the versions that cannot be read. There are
// none if only open uploads are lost. Not every set of drives has a part in common, so it may do so several times.
func (x *trial) loseObjects() []item {
	x.partctl(0, nil, "wait", "--for", "clean")
	for {
		status, err := x.Status(1)
		x.Must(err)
		x.loseDrives(int(status.Scheme.Parity) + 1)
		found := x.observe()
		lost := found.sorted(func(it item) bool { return found[it] == unavailable })
		if len(lost) > 0 || x.hasLostOpenUploads() {
			return lost
		}
	}
}

// hasLostOpenUploads waits until a cluster whose versions are all readable is clean, or lists a loss. Clients cannot
// read the parts of an open upload, so only healing finds that one is lost.
func (x *trial) hasLostOpenUploads() bool {
	var lost admin.LostList
	x.Eventually("the cluster is clean, or lists a loss", func() bool {
		var err error
		lost, err = admin.ListLost.Call(x.T.Context(), x.Admin(1), admin.LostQuery{})
		x.Must(err)
		return len(lost.Objects) > 0 || x.partctl(anyVerdict, nil, "wait", "--for", "clean", "--timeout", "2s").Success()
	})
	for _, o := range lost.Objects {
		if o.UploadID == "" {
			x.T.Errorf("%+v is listed as lost, but was read", o)
		}
	}
	x.T.Logf("no version is lost, and %d open uploads are", len(lost.Objects))
	return len(lost.Objects) > 0
}

func TestRepairBringsBackExactlyTheLostParts(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	eachSeed(t, func(x *trial, _ uint64) {
		x.backUpUnderFaults()
		first := x.position()
		x.partctl(0, nil, "backup", "create", x.dir, "--quick") // it relies on what the disturbed backups have copied
		x.change(60)
		lost := x.loseObjects()

		var result repaired
		x.partctl(anyVerdict, &result, "backup", "repair", x.dir)
		x.T.Logf("%d versions were lost; %d parts were stored, and %d are missing", len(lost), result.StoredParts, len(result.Missing))
		want := maps.Clone(x.current())
		openParts := want.sorted(func(it item) bool { return it.part > 0 })
		if limit := len(lost) + len(openParts) + len(x.uncertain); result.StoredParts > limit { // each version has one part
			x.T.Errorf("%d parts were stored, but at most %d were lost", result.StoredParts, limit)
		}
		for _, m := range result.Missing {
			it := item{path: "/" + m.Bucket + "/" + m.Key, version: m.Version}
			if m.Upload != "" {
				openParts = slices.DeleteFunc(openParts, func(part item) bool { return part.upload == m.Upload })
				continue
			}
			if old, existed := x.states[first][it]; existed && old == want[it] && !x.uncertain[it.path] {
				x.T.Errorf("%+v is older than the backup, but was not repaired", it)
			}
			want[it] = unavailable
		}
		if lines := x.differences(want, x.observe()); len(lines) > 0 {
			x.T.Fatalf("after the repair:\n%s", strings.Join(lines, "\n"))
		}

		status := 0
		if len(result.Missing) > 0 {
			status = exitIncomplete
		}
		var again repaired
		x.partctl(status, &again, "backup", "repair", x.dir)
		if again.StoredParts != 0 || len(again.Missing) != len(result.Missing) {
			x.T.Errorf("a second repair reports %+v after %+v", again, result)
		}
		x.checkOpenUploads(want, slices.DeleteFunc(openParts, func(it item) bool { return x.uncertain[it.path] }))
	})
}
