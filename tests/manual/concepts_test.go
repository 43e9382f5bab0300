package manual

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

// Each size in the table gets the scheme that it shows, and its placement tolerates exactly the failures that it shows.
func TestWhatEachSizeSurvives(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	rows := regexp.MustCompile(`(?m)^\| (\d[^|]*) \| ([^|]*) \| (\S+) \| \S+ \| (\d) \| (\d) \|`).
		FindAllStringSubmatch(manual.Read(t, "concepts.md#what-each-size-survives").Prose, -1)
	if len(rows) == 0 {
		t.Fatal("the section has no table")
	}
	for _, row := range rows {
		for _, nodes := range countsInCell(t, row[1]) {
			for _, drives := range countsInCell(t, row[2]) {
				if got, want := faultTolerance(t, nodes, drives), strings.Join(row[3:], " "); got != want {
					t.Errorf("%d nodes with %d drives each: scheme, drive and node failures are %s; the page says %s", nodes, drives, got, want)
				}
			}
		}
	}
}

// countsInCell expands "2", "3–5", and the first values of "6 or more".
func countsInCell(t *testing.T, cell string) (counts []int) {
	t.Helper()
	text, more := strings.CutSuffix(cell, " or more")
	from, to, isRange := strings.Cut(text, "–")
	if !isRange {
		to = from
	}
	first, err1 := strconv.Atoi(from)
	last, err2 := strconv.Atoi(to)
	if err1 != nil || err2 != nil {
		t.Fatalf("%q is not a count or a range", cell)
	}
	if more {
		last += 3
	}
	for n := first; n <= last; n++ {
		counts = append(counts, n)
	}
	return counts
}

// faultTolerance returns the automatic scheme, and how many drives and nodes the worst group can lose.
func faultTolerance(t *testing.T, nodes, drivesEach int) string {
	t.Helper()
	var drives []layout.Candidate
	nodeOf := map[layout.DriveID]layout.NodeID{}
	for i := range nodes * drivesEach {
		d := layout.Candidate{Drive: layout.DriveID{byte(i + 1)}, Node: layout.NodeID{byte(i/drivesEach + 1)}, Zone: "default", CapacityBytes: 1 << 40}
		drives, nodeOf[d.Drive] = append(drives, d), d.Node
	}
	scheme := layout.AutoScheme(drives)
	groups, err := layout.NewGroups(scheme, drives, layout.GroupCount(len(drives), scheme.Total()))
	if err != nil {
		t.Fatal(err)
	}
	driveFailures, nodeFailures := len(drives), nodes
	for _, g := range layout.Balanced(groups, drives) {
		spare, slotsOn := -int(scheme.Data), map[layout.NodeID]int{}
		for _, drive := range g.Slots {
			if !drive.IsZero() {
				spare++
				slotsOn[nodeOf[drive]]++
			}
		}
		driveFailures = min(driveFailures, spare)
		lost := 0
		for _, slots := range slices.Backward(slices.Sorted(maps.Values(slotsOn))) {
			if spare -= slots; spare >= 0 {
				lost++
			}
		}
		nodeFailures = min(nodeFailures, lost)
	}
	return fmt.Sprint(scheme, driveFailures, nodeFailures)
}
