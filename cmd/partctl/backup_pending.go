package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// pendingStep is something that stays paused or held after a restore, until an operator runs Command.
type pendingStep struct {
	What    string   `json:"what"`
	Command []string `json:"command"`
}

func pendingCommand(what string, args ...string) pendingStep {
	return pendingStep{what, append([]string{"partctl"}, args...)}
}

const (
	spaceHeld       = "Lifecycle rules are paused. The space of deleted objects is not freed"
	releaseAdvice   = ". After you have checked your objects and rules, run"
	replicationRisk = ". To list the versions, tags and locks that only the replicas have, run"
	copyBackAdvice  = "If it lists tags or locks (update), set them again here. " +
		"If it lists versions, save them (add --target if there are several targets)"
	resumeRisk = ", which destroys what the dry run still lists, run"
)

// pendingAfter lists what is paused or held once a backup is restored, in the order to follow.
// The replicas come before the release, because they may have locks that the backup lacks.
func pendingAfter(report metadata.BackupReport, upgradeHeld bool) (steps []pendingStep) {
	held, p := spaceHeld, report.Pending
	if len(report.LockBuckets) > 0 {
		held += ", and no version can be deleted in " + someBuckets(report.LockBuckets)
	}
	resume := "Notifications are paused for " + someBuckets(p.Notifications)
	if len(p.Replications) > 0 {
		steps = append(steps, pendingCommand("Replication is paused for "+someBuckets(p.Replications)+replicationRisk, "feed", "resume", "--dry-run"))
		if resume += ". To resume them and replication" + resumeRisk; len(p.Notifications) == 0 {
			resume = "To resume replication" + resumeRisk
		}
	}
	for _, bucket := range p.Replications {
		steps = append(steps, pendingCommand(copyBackAdvice, "feed", "copy-back", bucket))
	}
	steps = append(steps, pendingCommand(held+releaseAdvice, "registry", "release"))
	if len(p.Notifications)+len(p.Replications) > 0 {
		steps = append(steps, pendingCommand(resume, "feed", "resume"))
	}
	for _, bucket := range slices.Sorted(maps.Keys(p.PausedMigrations)) {
		steps = append(steps, pendingCommand("The migration of bucket "+bucket+" is paused", "migrate", "start", "--from", p.PausedMigrations[bucket], "--bucket", bucket))
	}
	if p.HealingPaused {
		steps = append(steps, pendingCommand("Healing is paused", "repair", "resume"))
	}
	if p.SchemePaused {
		steps = append(steps, pendingCommand("The scheme change is paused", "scheme", "resume"))
	}
	if upgradeHeld {
		steps = append(steps, pendingCommand("The cluster version is held", "upgrade", "--release"))
	}
	return steps
}

// pendingAfterRecovery lists what every recovery pauses. Other pauses are as they were.
func pendingAfterRecovery() []pendingStep {
	return []pendingStep{
		pendingCommand("Any replication is paused"+replicationRisk, "feed", "resume", "--dry-run"),
		pendingCommand(copyBackAdvice, "feed", "copy-back", "BUCKET"),
		pendingCommand(spaceHeld+releaseAdvice, "registry", "release"),
		pendingCommand("Any notifications are paused. To resume them and replication"+resumeRisk, "feed", "resume"),
	}
}

func someBuckets(names []string) string {
	if len(names) == 1 {
		return "bucket " + names[0]
	}
	return "buckets " + words.First(names, 10, ", ")
}

func writePending(w io.Writer, steps []pendingStep) {
	fmt.Fprintln(w, "\nStill paused or held:")
	for i, s := range steps {
		if i == 0 || s.What != steps[i-1].What {
			fmt.Fprintf(w, "  %s:\n", s.What)
		}
		fmt.Fprintf(w, "    %s\n", terminal.Command(s.Command))
	}
}

// pausedFeedsNote is a line about the feeds that a restore has paused, or "" if there are none.
func pausedFeedsNote(ctx context.Context, c *admin.Client) string {
	status, _ := c.FeedStatus(ctx) // health reports them too
	var buckets []string
	for _, consumer := range status.Consumers {
		if consumer.State == admin.FeedPaused {
			buckets = append(buckets, consumer.Bucket)
		}
	}
	if len(buckets) == 0 {
		return ""
	}
	return "\nNotifications or replication are still paused for " + someBuckets(slices.Compact(buckets)) +
		`. "partctl feed resume" resumes them; with replication, try --dry-run first.`
}
