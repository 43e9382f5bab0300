package released

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/released"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

var update = flag.Int("update", 0, "make the data directories of the release of this `version` anew")

// told is what stands beside the directories of six nodes: what clients and
// operators were told of what is in them.
type told struct {
	*ledger
	S3       map[string]answer          `json:"s3,omitempty"` // by the targets of GETs
	Partctl  map[string]json.RawMessage `json:"partctl"`      // what commands printed
	Metrics  []string                   `json:"metrics"`
	Schemes  *admin.Scheme              `json:"schemes,omitempty"`
	Alone    *ledger                    `json:"alone,omitempty"`    // of a node in a cluster of its own
	Mirrored *ledger                    `json:"mirrored,omitempty"` // of one that has only its second drive left
	Root     *admin.NewKey              `json:"root,omitempty"`     // of one whose first root key is disabled
}

// lists are commands that only ask.
var lists = []string{
	"user list", "key list", "repair status", "drive list", // these say the same after an upgrade
	"status", "node list", "member list", "upload list", "events", "gc status", "scrub status", "lifecycle status", "registry capacity",
	"object inspect " + bucket + " dir/large", "node ok-to-stop node3",
}

const sameLists = 4

// The data directories that a release left behind are opened by today's program, and
// everything in them is as it was.
func TestDirectoriesOfReleasesOpenWhole(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, r := range releases(t) {
		t.Run(r.String(), func(t *testing.T) {
			t.Parallel()
			if *update == r.Version {
				makeDirectories(t, programsOf(t, r), archiveOf(r))
			}
			openDirectories(t, r)
		})
	}
}

// A dead member keeps a cluster at its old version. The other nodes start, and serve everything.
func TestDirectoriesOfReleasesOpenWholeWithADeadMember(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, r := range releases(t) {
		t.Run(r.String(), func(t *testing.T) {
			t.Parallel()
			dir, want := unpacked(t, r)
			cfg := sixNodes(metadata.Version(r.Version), today.partd, dir)
			cfg.Nodes = 5
			s := &shelf{cluster: start(t, cfg), ledger: want.ledger}
			s.checkEach()
			for _, u := range want.Open {
				s.complete(u)
			}
			s.put("new", text("new", 200_000), nil)
			s.checkEach()
			if is, err := s.version(1); err != nil || int(is.Version) != r.Version {
				t.Errorf("the cluster version is %d, %v; want %d", is.Version, err, r.Version)
			}
		})
	}
}

func archiveOf(r released.Release) string {
	return filepath.Join("testdata", fmt.Sprintf("directories-%d.tar.gz", r.Version))
}

// unpacked returns what six nodes of a release left on their drives, and what was told
// of it.
func unpacked(t *testing.T, r released.Release) (dir string, was told) {
	t.Helper()
	dir = t.TempDir()
	if err := unpack(archiveOf(r), dir); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(filepath.Join(dir, "told.json"))
	if err != nil {
		t.Fatal(err)
	}
	was.ledger = &ledger{}
	if err := json.Unmarshal(b, &was); err != nil {
		t.Fatal(err)
	}
	if list, found := was.Partctl["store list"]; found { // the command's name when the archive was made
		was.Partctl["drive list"] = list
		delete(was.Partctl, "store list")
	}
	grows := was.Schemes != nil && was.Alone != nil
	if len(was.Objects) == 0 || len(was.Open) == 0 || len(was.Partctl) != len(lists) || len(was.Metrics) == 0 ||
		(len(was.S3) > 0) != (r.Version >= int(s3Since)) || grows != (r.Version >= int(growsSince)) || (was.Mirrored != nil) != (r.Version >= int(mirrorsSince)) ||
		(was.Root != nil) != (r.Version >= int(replacesRootSince)) {
		t.Fatalf("told.json is empty: %s", b)
	}
	return dir, was
}

// openDirectories checks that nodes on the directories have what was told, and still
// take more.
func openDirectories(t *testing.T, r released.Release) {
	dir, want := unpacked(t, r)
	c := start(t, sixNodes(metadata.Version(r.Version), today.partd, dir))
	c.healthy(1)
	s := &shelf{cluster: c, ledger: want.ledger}
	s.checkEach()
	if want.Schemes != nil {
		c.oneScheme(want.Schemes)
	}
	s.sameAnswers(today.partctl, want.Partctl)
	if want.S3 != nil {
		c.sameS3(want.S3)
	}
	for _, u := range want.Open {
		page, err := c.Client(2).ListParts(t.Context(), bucket, u.Key, u.ID, -1, 1000)
		if err != nil || !slices.Equal(page.Parts, u.Parts) {
			t.Errorf("parts of %s: %+v, %v; want %+v", u.Key, page.Parts, err, u.Parts)
		}
		s.complete(u)
	}
	s.put("new", text("new", 200_000), nil)
	s.checkEach()
	c.Await("all metrics of the release", func() error {
		is := c.metrics()
		if gone := slices.DeleteFunc(slices.Clone(want.Metrics), func(m string) bool { return slices.Contains(is, m) }); len(gone) > 0 {
			return fmt.Errorf("not exported: %q", gone)
		}
		return nil
	})
	if runsBinaries(r) && r.Version >= int(oldestPeer) {
		c.obeysOldPartctl(r, want.Partctl)
	}
	s.versionsOldObjects()
	c.serveRoutes(readNames(t).Routes)
	if want.Alone != nil {
		openAlone(t, filepath.Join(dir, "alone"), want.Alone)
	}
	if want.Mirrored != nil {
		openMirrored(t, metadata.Version(r.Version), filepath.Join(dir, "mirrored"), want.Mirrored)
	}
	if want.Root != nil {
		openOtherRoot(t, filepath.Join(dir, "root"), want.Root)
	}
}

// obeysOldPartctl checks that the partctl of a release still works, if the Git history has it.
func (c *cluster) obeysOldPartctl(r released.Release, want map[string]json.RawMessage) {
	c.T.Helper()
	old, err := r.Build("partctl", nil)
	if errors.Is(err, released.ErrNoHistory) {
		return
	}
	c.Must(err)
	c.sameAnswers(old, want)
	c.obey(old, "user create ida --id usr-ida", "key create usr-ida", "repair throttle 100MiB/s", "repair pause", "repair resume", "gc run", "node ok-to-stop node2")
}

// obey has a partctl do what operators do.
func (c *cluster) obey(partctl string, commands ...string) {
	c.T.Helper()
	for _, command := range commands {
		if out, status := c.ctl(partctl, 1, words(command)...); status != 0 {
			c.T.Fatalf("partctl %s ends with %d: %s", command, status, out)
		}
	}
}

// sameAnswers has a partctl ask today's nodes what it asked those of the release. Some
// answers must be the same, all must have the same form.
//
// It waits for each answer to be complete, because an answer leaves out a node that does not report within a second.
func (c *cluster) sameAnswers(partctl string, want map[string]json.RawMessage) {
	c.T.Helper()
	for i, list := range lists {
		c.Await("the answer of the release to partctl "+list, func() error {
			var was, is any
			c.Must(json.Unmarshal(want[list], &was))
			out, status := c.ctl(partctl, 1, append(words(list), "-o", "json")...)
			if err := json.Unmarshal(c.anyRoot(out), &is); err != nil { // the status may say that the answer is no
				return fmt.Errorf("it ends with %d: %s", status, out)
			}
			keepCommonReasons("reasons", was, is)
			keepCommonReasons("causes", was, is)
			if missing := lacks(list, was, is, i >= sameLists); len(missing) > 0 {
				return errors.New(strings.Join(missing, "; "))
			}
			return nil
		})
	}
}

// keepCommonReasons pairs the findings in a field of two responses by their code, and drops the others. Which
// findings there are, and whether they are old enough to have "since", depends on the host.
func keepCommonReasons(field string, was, is any) {
	before, _ := was.(map[string]any)
	now, _ := is.(map[string]any)
	reasonsBefore, had := before[field].([]any)
	reasonsNow, has := now[field].([]any)
	if !had || !has {
		return
	}
	var commonBefore, commonNow []any
	for _, r := range reasonsBefore {
		old := r.(map[string]any)
		if old["code"] == nil { // a cause that is not itself a finding
			continue
		}
		if i := slices.IndexFunc(reasonsNow, func(r any) bool { return r.(map[string]any)["code"] == old["code"] }); i >= 0 {
			delete(old, "since")
			if old["code"] == admin.ReasonMoving { // it has commands only while the move is paused or stalled
				delete(old, "commands")
			}
			commonBefore, commonNow = append(commonBefore, old), append(commonNow, reasonsNow[i])
		}
	}
	before[field], now[field] = commonBefore, commonNow
}

// checkEach reads every object through every node.
func (s *shelf) checkEach() {
	s.T.Helper()
	for key, o := range s.all() {
		for i := 1; i <= s.Count(); i++ {
			s.Await(fmt.Sprintf("%s through node %d", key, i), func() error {
				err := o.check(s.T.Context(), s.Client(i), key)
				if err != nil && qsclient.StatusOf(err) != 503 {
					s.T.Errorf("through node %d: %v", i, err)
					return nil
				}
				return err
			})
		}
	}
}
