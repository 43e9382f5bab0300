package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/admin"
)

func (e *env) showVersioning(ctx context.Context, c *admin.Client, name string) error {
	b, err := c.BucketVersioning(ctx, name)
	if err != nil {
		return err
	}
	return e.print(b, func(w io.Writer) {
		t := newTable(w)
		t.AppendRow(row("bucket", terminal.Word(b.Bucket)))
		t.AppendRow(row("versioning", b.Versioning))
		t.AppendRow(row("object lock", yesNo(b.ObjectLock)))
		t.AppendRow(row("default retention", b.DefaultRetention))
		if !b.EarliestExact.IsZero() {
			t.AppendRow(row("earliest exact restore", exactTime(b.EarliestExact)))
		}
		t.Render()
	})
}

func newBucketSet(e *env) *cobra.Command {
	var change admin.VersioningChange
	var retention string
	var lock, yes bool
	cmd := &cobra.Command{
		Use:   "set NAME",
		Short: "Change a bucket's versioning, object lock or default retention",
		Long: `Change the settings that you name, and keep the others. For other settings, see
"partctl bucket --help" and "partctl lifecycle --help".

Object lock needs versioning, and default retention needs object lock. You can
set all three at once. Default retention applies to new versions only.

Object lock cannot be disabled, and nobody can delete a version in compliance
mode before its retention ends. The command therefore asks before these two
changes; scripts need --yes.`,
		Example: `  partctl bucket set photos --versioning enabled
  partctl bucket set backups --object-lock --default-retention compliance:30d --yes
  partctl bucket set backups --default-retention none`,
		Args: exactly("NAME"),
	}
	flags := cmd.Flags()
	flags.StringVar(&change.Versioning, "versioning", "", "versioning `state`: enabled or suspended")
	flags.BoolVar(&lock, "object-lock", false, "enable object lock permanently")
	flags.StringVar(&retention, "default-retention", "", "`lock` for new versions, such as governance:30d or compliance:1y; none removes it")
	flags.BoolVar(&yes, "yes", false, "confirm object lock or compliance mode")
	refuseRepeats(cmd, "versioning", "default-retention")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		if err := refuseEmpty(cmd, "versioning", "default-retention"); err != nil {
			return err
		}
		change.Versioning = strings.ToLower(change.Versioning)
		if change.DefaultRetention, err = parseRetention(retention); err != nil {
			return err
		}
		if lock {
			change.ObjectLock = &lock
		}
		switch v := change.Versioning; {
		case v != "" && v != admin.VersioningEnabled && v != admin.VersioningSuspended:
			return fmt.Errorf("%w: invalid --versioning %q; use enabled or suspended", errUsage, v)
		case flags.Changed("object-lock") && !lock:
			return fmt.Errorf("%w: object lock cannot be disabled", errUsage)
		case change == admin.VersioningChange{}:
			return fmt.Errorf("%w: give --versioning, --object-lock or --default-retention", errUsage)
		}
		change.Bucket = args[0]
		if warning := irreversible(change); warning != "" {
			if approved, err := e.approved(ctx, yes, strings.TrimSpace(warning)); err != nil {
				return err
			} else if !approved {
				return e.printNotDone(change.Bucket, warning+"Nothing was done. To proceed, add --yes.")
			}
		}
		if err := c.SetBucketVersioning(ctx, change); err != nil {
			return err
		}
		return e.showVersioning(ctx, c, change.Bucket)
	})
	return cmd
}

// irreversible returns a line for each part of a change that cannot be taken back.
func irreversible(change admin.VersioningChange) (lines string) {
	if change.ObjectLock != nil {
		lines += "Object lock cannot be disabled again, and versioning can no longer be suspended.\n"
	}
	if r := change.DefaultRetention; r != nil && r.Mode == admin.RetentionCompliance {
		lines += fmt.Sprintf("With %s, nobody can delete a new version before its retention ends, not even root.\n", r)
	}
	return lines
}

// parseRetention returns nil for "".
func parseRetention(text string) (*admin.Retention, error) {
	mode, period, _ := strings.Cut(strings.ToLower(text), ":")
	days, years := units.ParseCalendar(period)
	switch {
	case text == "":
		return nil, nil
	case strings.EqualFold(text, admin.RetentionNone):
		return &admin.Retention{Mode: admin.RetentionNone}, nil
	case !listed("governance compliance", mode) || days+years == 0:
		return nil, fmt.Errorf("%w: invalid --default-retention %q; use governance or compliance with days or years, "+
			"such as compliance:30d or governance:1y, or none", errUsage, text)
	}
	return &admin.Retention{Mode: mode, Days: days, Years: years}, nil
}
