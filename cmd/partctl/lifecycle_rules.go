package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/admin"
)

func lifecycleCommands(e *env) ruleCommands[admin.LifecycleRule] {
	return ruleCommands[admin.LifecycleRule]{
		env: e, kind: "lifecycle", path: "partctl lifecycle", endpoints: admin.LifecycleRules,
		id: func(r admin.LifecycleRule) string { return r.ID }, describe: describeLifecycleRule,
	}
}

func newLifecycleSet(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Short: "Add a rule that deletes old objects, versions or uploads",
		Long: `Add a lifecycle rule to a bucket. It takes effect after one day, also for
existing objects. On a terminal, the command shows the rule and asks first.

Without versioning, --expire-days deletes objects permanently. With versioning,
it adds a delete marker, and --noncurrent-days deletes the hidden versions.`,
		Example: `  partctl lifecycle set archive --prefix logs/ --expire-days 30
  partctl lifecycle set photos --id old-versions --noncurrent-days 30 --expire-delete-markers
  partctl lifecycle set photos --abort-upload-days 7`,
	}
	var r admin.LifecycleRule
	flags := cmd.Flags()
	flags.StringVar(&r.Prefix, "prefix", "", rulePrefixHelp)
	tags := flags.StringArray("tag", nil, ruleTagHelp)
	larger := flags.String("larger-than", "", "apply the rule only to objects above this `size`, such as 100MiB")
	smaller := flags.String("smaller-than", "", "apply the rule only to objects below this `size`")
	flags.IntVar(&r.ExpireDays, "expire-days", 0, "delete objects `N` days after they were written")
	flags.IntVar(&r.NoncurrentDays, "noncurrent-days", 0, "delete versions permanently `N` days after they were overwritten or deleted")
	flags.IntVar(&r.KeepNoncurrent, "keep-noncurrent", 0, "keep the `N` newest noncurrent versions of each object; alone, it deletes all older ones")
	flags.BoolVar(&r.ExpireDeleteMarkers, "expire-delete-markers", false, "remove delete markers that hide no version")
	flags.IntVar(&r.AbortUploadDays, "abort-upload-days", 0, "abort multipart uploads that are unfinished after `N` days")
	return lifecycleCommands(e).newSet(cmd, func(id string) (_ admin.LifecycleRule, caution string, err error) {
		for _, name := range []string{"expire-days", "noncurrent-days", "keep-noncurrent", "abort-upload-days"} {
			if n, _ := flags.GetInt(name); flags.Changed(name) && n < 1 {
				return r, "", fmt.Errorf("%w: --%s must be at least 1", errUsage, name)
			}
		}
		if r.ExpireDays > 0 || r.NoncurrentDays > 0 || r.KeepNoncurrent > 0 || r.AbortUploadDays > 0 {
			caution = "The rule also applies to what the bucket has now. What it deletes permanently cannot be recovered."
		} else if !r.ExpireDeleteMarkers {
			return r, "", fmt.Errorf("%w: give --expire-days, --noncurrent-days, --keep-noncurrent, --expire-delete-markers or --abort-upload-days", errUsage)
		}
		if r.LargerThan, err = parseRuleSize("larger-than", *larger); err != nil {
			return r, "", err
		}
		if r.SmallerThan, err = parseRuleSize("smaller-than", *smaller); err != nil {
			return r, "", err
		}
		r.ID = id
		r.Tags, err = parseRuleTags(*tags)
		return r, caution, err
	})
}

// parseRuleSize returns 0 for "".
func parseRuleSize(flag, text string) (int64, error) {
	if text == "" {
		return 0, nil
	}
	n, err := units.ParseSIBytes(text)
	if err != nil || n < 1 {
		return 0, fmt.Errorf("%w: invalid --%s %q; use a size of at least 1 byte, such as 10MiB or 10MB", errUsage, flag, text)
	}
	return n, nil
}

func describeLifecycleRule(r admin.LifecycleRule, versioning string) string {
	var sizes, actions []string
	if r.LargerThan > 0 || r.NotEmpty {
		sizes = append(sizes, "more than "+size(r.LargerThan))
	}
	if r.SmallerThan > 0 {
		sizes = append(sizes, "less than "+size(r.SmallerThan))
	}
	expire := "delete permanently"
	switch {
	case r.ExpireAllVersions:
		expire += ", with all versions,"
	case versioning == admin.VersioningEnabled:
		expire = "add a delete marker"
	}
	noncurrent := "delete noncurrent versions permanently"
	if r.NoncurrentDays > 0 {
		noncurrent += " " + afterDays(r.NoncurrentDays)
	}
	if r.KeepNoncurrent > 0 {
		noncurrent += fmt.Sprintf(", except the %d newest", r.KeepNoncurrent)
	}
	for _, action := range []struct {
		applies bool
		text    string
	}{
		{r.ExpireDays > 0, expire + " " + afterDays(r.ExpireDays)},
		{!r.ExpireDate.IsZero(), expire + " from " + r.ExpireDate.UTC().Format(time.DateOnly)},
		{r.NoncurrentDays > 0 || r.KeepNoncurrent > 0, noncurrent},
		{r.DeletedKeyDays > 0, "delete all versions of a deleted object " + afterDays(r.DeletedKeyDays)},
		{r.ExpireDeleteMarkers, "remove delete markers that hide nothing"},
		{r.AbortUploadDays > 0, "abort uploads " + afterDays(r.AbortUploadDays)},
		{r.Transition != "", "move to " + terminal.Word(r.Transition) + ", which has no effect"},
	} {
		if action.applies {
			actions = append(actions, action.text)
		}
	}
	text := describeFilter(r.Prefix, r.Tags, sizes...) + ": " + or(strings.Join(actions, "; "))
	switch {
	case r.Disabled:
		text += " (disabled)"
	case r.Starts.After(time.Now()):
		text += " (starts " + timestamp(r.Starts) + ")"
	}
	return text
}

func afterDays(n int) string {
	if n == 1 {
		return "after 1 day"
	}
	return fmt.Sprintf("after %d days", n)
}
