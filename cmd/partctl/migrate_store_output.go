package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

// summary is the state of all buckets in one line.
func (s *storeMigration) summary() string {
	states := map[string]int{}
	var copied, left admin.Volume
	var rate float64
	for _, b := range s.Buckets {
		m := cmp.Or(b.Migration, &admin.Migration{State: "not started"})
		states[m.State]++
		copied = admin.Volume{Versions: copied.Versions + m.Copied.Versions, Bytes: copied.Bytes + m.Copied.Bytes}
		left = admin.Volume{Versions: left.Versions + m.Left.Versions, Bytes: left.Bytes + m.Left.Bytes}
		rate += m.BytesPerSecond
	}
	var counts []string
	for _, state := range slices.Sorted(maps.Keys(states)) {
		counts = append(counts, fmt.Sprintf("%d %s", states[state], state))
	}
	text := fmt.Sprintf("%s; %s copied", strings.Join(counts, ", "), volume(copied))
	if left.Versions > 0 {
		text += fmt.Sprintf(", %s left, %s/s", volume(left), size(int64(rate)))
	}
	return text
}

// print names the buckets that need attention, and ends with the summary.
func (s *storeMigration) print(w io.Writer) {
	for _, b := range s.Buckets {
		switch name, m := terminal.Word(b.Name), b.Migration; {
		case b.Error != "":
			fmt.Fprintf(w, "%s: %s\n", name, terminal.Line(b.Error))
		case m == nil && s.Target == admin.TakeoverTarget:
			fmt.Fprintf(w, "%s: %s\n", name, leftOutOfVolume(b.Name))
		case m == nil:
			fmt.Fprintf(w, "%s: not started; run: partctl migrate start --all --from %s\n", name, terminal.Word(s.Target))
		case b.Comparison != nil && b.Comparison.Left > 0:
			fmt.Fprintf(w, "%s: differs from its source\n", name)
			printDifferences(w, *b.Comparison)
		case m.NeedsAttention():
			fmt.Fprintf(w, "%s: %s, %d failed, %s; see: %s\n", name, m.State, m.Failed, migrationProgress(*m), migrateCommand("status", b.Name))
		}
	}
	if s.Problem != "" {
		fmt.Fprintf(w, "The source may have more buckets: %s\n", terminal.Line(s.Problem))
	}
	fmt.Fprintf(w, "Buckets of %s: %s.\n", s.Target, s.summary())
}

// leftOutOfVolume explains why --all does not start a bucket of the MinIO volume that the node runs on.
func leftOutOfVolume(bucket string) string {
	return "left out, because it has no migration and a client may have deleted it here. To copy it from the MinIO volume, run: " +
		terminal.Command([]string{"partctl", "migrate", "start", "--from", admin.TakeoverTarget, "--bucket", bucket})
}

func (s *storeMigration) printWithNotes(w io.Writer) {
	for _, b := range s.Buckets {
		if m := b.Migration; m != nil {
			if printSettingNotes(w, b.Name+": ", m.NotCopied, m.Warnings); m.SizeOnly > 0 {
				fmt.Fprintf(w, "%s: unverified versions: %d (no ETag or checksum confirms their data)\n", b.Name, m.SizeOnly)
			}
		}
	}
	s.print(w)
}

func printSettingNotes(w io.Writer, prefix string, notCopied, warnings []string) {
	if len(notCopied) > 0 {
		fmt.Fprintf(w, "%snot copied: %s\n", prefix, strings.Join(notCopied, ", "))
	}
	for _, warning := range warnings {
		fmt.Fprintf(w, "%swarning: %s\n", prefix, terminal.Line(warning))
	}
}

func printMigrationPlans(w io.Writer, buckets []*storeBucket) {
	var ready, blocked int
	for _, b := range buckets {
		switch name := terminal.Word(b.Name); {
		case b.Migration != nil:
			fmt.Fprintf(w, "%s: already has a migration (%s)\n", name, b.Migration.State)
		case b.Plan == nil:
			blocked++
			fmt.Fprintf(w, "%s: cannot move: %s\n", name, terminal.Line(cmp.Or(b.Error, "it was created during the check; repeat the command")))
		default:
			ready++
			fmt.Fprintf(w, "%s: would copy %s\n", name, strings.Join(append([]string{"all object versions"}, b.Plan.Copied...), ", "))
			printSettingNotes(w, "  ", b.Plan.NotCopied, b.Plan.Warnings)
		}
	}
	fmt.Fprintln(w, "Never copied, and not checked here: quotas, object ACLs, unfinished uploads, and SSE-C, archived or unlisted objects.")
	fmt.Fprintln(w, `Users and keys need "partctl user import".`)
	fmt.Fprintf(w, "Buckets that would move: %d. Buckets that cannot: %d. Nothing was changed.\n", ready, blocked)
}
