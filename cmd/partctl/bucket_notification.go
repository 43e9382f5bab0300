package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

// shortEvents has the names that mc and provisioning documents use.
var shortEvents = map[string]string{"put": "s3:ObjectCreated:*", "delete": "s3:ObjectRemoved:*"}

func newBucketNotification(e *env) *cobra.Command {
	k := ruleCommands[admin.NotificationRule]{
		env: e, kind: "notification", path: "partctl bucket notification", endpoints: admin.NotificationRules,
		id: func(r admin.NotificationRule) string { return r.ID }, describe: describeNotificationRule,
		removal: "Events that are still waiting for a removed rule are discarded.",
	}
	set := &cobra.Command{
		Short: "Send the events of a bucket to a webhook, NATS or Kafka",
		Long: `Add a rule that sends a message to a target when an object is created or
deleted. First add the target with "partctl target add". Unless root owns the
bucket, the owner must be one of the target's --users.`,
		Example: `  partctl bucket notification set photos --target hook
  partctl bucket notification set photos --target hook --events put --suffix .jpg`,
	}
	var r admin.NotificationRule
	flags := set.Flags()
	flags.StringVar(&r.Target, "target", "", "`name` of the target that receives the messages (required)")
	events := flags.StringSlice("events", []string{"put", "delete"}, "`events` to send: put, delete, or S3 event names such as s3:LifecycleExpiration:*")
	flags.StringVar(&r.Prefix, "prefix", "", rulePrefixHelp)
	flags.StringVar(&r.Suffix, "suffix", "", "apply the rule only to keys that end with this `text`")
	flags.StringVar(&r.Format, "format", admin.FormatAWS, "`format` of the messages: aws or minio")
	k.newSet(set, func(id string) (admin.NotificationRule, string, error) {
		if r.ID = id; r.Target == "" {
			return r, "", fmt.Errorf(`%w: give --target; see "partctl target list"`, errUsage)
		}
		for _, name := range *events {
			long := cmp.Or(shortEvents[strings.ToLower(name)], name)
			if !strings.HasPrefix(long, "s3:") {
				return r, "", fmt.Errorf("%w: invalid event %q; use put, delete or an S3 event name, such as s3:ObjectCreated:Copy", errUsage, name)
			}
			r.Events = append(r.Events, long)
		}
		slices.Sort(r.Events)
		r.Events = slices.Compact(r.Events)
		return r, "", nil
	})
	return group("notification", "Send the events of a bucket to a webhook, NATS or Kafka", set, k.newShow(), k.newRemove())
}

func describeNotificationRule(r admin.NotificationRule, _ string) string {
	var more []string
	if r.Suffix != "" {
		more = append(more, "suffix "+terminal.Word(r.Suffix))
	}
	if len(r.Globs) > 0 {
		more = append(more, "a name like "+wordList(r.Globs))
	}
	return fmt.Sprintf("%s: send %s to %s (%s format)", describeFilter(r.Prefix, nil, more...),
		terminal.Line(strings.Join(r.Events, ", ")), terminal.Word(r.Target), terminal.Word(r.Format))
}
