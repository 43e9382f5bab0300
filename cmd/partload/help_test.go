package main

import (
	"testing"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/test/testcli"
)

func TestEveryCommandHasASummaryAndAnExample(t *testing.T) {
	if err := testcli.CheckHelp(func() *cobra.Command { return newRoot(env{}) }); err != nil {
		t.Error(err)
	}
}
