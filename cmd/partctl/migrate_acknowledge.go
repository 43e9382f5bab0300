package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

func newMigrateAcknowledge(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "acknowledge",
		Short: "Accept the loss of access that was not taken over from MinIO",
		Long: `Print the users, keys and permissions that "partctl migrate volume" lists as lost
access, and clear that list. This changes no permission, so first restore the
access that you need. A later loss is listed again.

One run acknowledges up to 1,000 items. The exit status is 3 if more are left.`,
		Example: "  partctl migrate acknowledge",
		Args:    exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			before, err := admin.ShowTakeover.Call(ctx, c, admin.None{})
			if err != nil {
				return err
			}
			after, err := admin.AcknowledgeLostAccess.Call(ctx, c, admin.NewAcknowledgement(before.LostAccess))
			if err != nil {
				return err
			}
			result := acknowledgedAccess{Items: append([]string{}, before.LostAccess...), More: len(after.LostAccess) > 0}
			return degradedIf(result.More, e.print(result, result.print))
		}),
	}
}

// acknowledgedAccess is the output of "migrate acknowledge".
type acknowledgedAccess struct {
	Items []string `json:"acknowledged"`
	More  bool     `json:"more"`
}

func (a acknowledgedAccess) print(w io.Writer) {
	if len(a.Items) == 0 {
		fmt.Fprintln(w, "There is no lost access to acknowledge.")
	}
	takeoverList{title: "Acknowledged", items: a.Items}.print(w, len(a.Items))
	if a.More {
		fmt.Fprintln(w, "More access was lost; to list it, run: partctl migrate volume")
	}
}
