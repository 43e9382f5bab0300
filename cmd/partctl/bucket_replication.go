package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newBucketReplication(e *env) *cobra.Command {
	k := ruleCommands[admin.ReplicationRule]{
		env: e, kind: "replication", path: "partctl bucket replication", endpoints: admin.ReplicationRules,
		id: func(r admin.ReplicationRule) string { return r.ID }, describe: describeReplicationRule,
		removal: "Changes that are still waiting are not copied. The destination keeps what it has.",
	}
	set := &cobra.Command{
		Short: "Replicate a bucket to another cluster or S3 store",
		Long: `Add a rule that copies existing and new objects to a target of the type s3. Run
this on the source. First add the target with "partctl target add". Unless root
owns the bucket, the owner must be one of the target's --users.

For an exact copy in another Partstore cluster, first run "partctl bucket replica"
there. "partctl feed status" shows the progress.`,
		Example: `  partctl bucket replication set photos --target site2 --deletes
  partctl bucket replication set photos --target offsite --prefix originals/`,
	}
	var r admin.ReplicationRule
	flags := set.Flags()
	flags.StringVar(&r.Target, "target", "", "`name` of the target that receives the copies (required)")
	flags.StringVar(&r.Prefix, "prefix", "", rulePrefixHelp)
	tags := flags.StringArray("tag", nil, ruleTagHelp)
	flags.BoolVar(&r.Deletes, "deletes", false, "replicate permanent deletes and delete markers")
	markers := flags.Bool("delete-markers", false, "replicate delete markers; a replica gets them unless you give --delete-markers=false")
	flags.BoolVar(&r.SkipExisting, "skip-existing", false, "copy only the objects that are written from now on")
	flags.StringVar(&r.StorageClass, "storage-class", "", "storage `class` of the copies")
	priority := flags.Int("priority", 0, "if rules for one target overlap, the one with the highest `number` applies")
	k.newSet(set, func(id string) (_ admin.ReplicationRule, caution string, err error) {
		if r.ID = id; r.Target == "" {
			return r, "", fmt.Errorf(`%w: give --target; see "partctl target list"`, errUsage)
		}
		r.Priority, r.DeleteMarkers = ifGiven(set, "priority", priority), ifGiven(set, "delete-markers", markers)
		if r.Deletes && r.DeleteMarkers == nil {
			r.DeleteMarkers = new(true)
		}
		r.Tags, err = parseRuleTags(*tags)
		return r, "", err
	})
	return group("replication", "Replicate a bucket to another cluster or S3 store", set, k.newShow(), k.newRemove())
}

func describeReplicationRule(r admin.ReplicationRule, _ string) string {
	parts := []string{"copy to " + terminal.Word(r.Target)}
	if r.StorageClass != "" {
		parts[0] += " as " + terminal.Word(r.StorageClass)
	}
	if r.SkipExisting {
		parts = append(parts, "skip existing objects")
	}
	markers := "only to a replica"
	if r.DeleteMarkers != nil {
		markers = yesNo(*r.DeleteMarkers)
	}
	parts = append(parts, "delete markers: "+markers, "permanent deletes: "+yesNo(r.Deletes))
	if r.Priority != nil {
		parts = append(parts, fmt.Sprint("priority ", *r.Priority))
	}
	text := describeFilter(r.Prefix, r.Tags) + ": " + strings.Join(parts, "; ")
	if r.Disabled {
		text += " (disabled)"
	}
	return text
}
