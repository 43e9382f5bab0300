package main

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/units"
)

// declareBackupNumber adds --backup to cmd. The number 0 stands for the newest backup.
func declareBackupNumber(cmd *cobra.Command, number *int) {
	cmd.Flags().Func("backup", "`number` of the backup, from \"partctl backup list\", or latest (default: latest)", func(text string) error {
		if listed("latest newest last", strings.ToLower(strings.TrimSpace(text))) {
			*number = 0
			return nil
		}
		n, err := units.ParseInt[int](text)
		if err != nil || n < 1 {
			return errors.New(`--backup must be a number from "partctl backup list", or latest`)
		}
		*number = n
		return nil
	})
}
