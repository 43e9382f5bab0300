package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/vfs"
)

// errDamaged reports that what was inspected is not sound.
var errDamaged = errors.New("damage was found")

func newInspect() *cobra.Command {
	verify := false
	cmd := &cobra.Command{
		Use:   "inspect DRIVE|SEGMENT",
		Short: "List and verify the chunks on a local drive",
		Long: `List the chunks in a drive's directory or in one segment file, including chunks
that were deleted after their segment was sealed. The command only reads, so the
node can be running or stopped. With --verify, it reads every chunk and exits
with status 1 if any is damaged.`,
		Example: "  partd inspect /mnt/drive2 --verify",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return fmt.Errorf("%w: expected one drive directory or segment file; see \"partd inspect --help\"", errUsage)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}
			return inspect(cmd.OutOrStdout(), name, verify)
		},
	}
	cmd.Flags().BoolVar(&verify, "verify", false, "read and verify every chunk")
	return cmd
}

func inspect(out io.Writer, name string, verify bool) error {
	damaged := 0
	store, err := chunkstore.Inspect(vfs.OS{}, name, verify, func(s chunkstore.InspectedSegment) error {
		if s.Damaged || s.ReadErr != nil {
			damaged++
		}
		for _, c := range s.Chunks {
			if c.Err != nil {
				damaged++
			}
		}
		return printSegment(out, s)
	})
	if err != nil {
		return err
	}
	damaged += store.DamagedTombstones
	_, err = fmt.Fprintf(out, "drive %s of cluster %s: %d tombstones, %d damaged\n",
		store.ID, store.Cluster, store.Tombstones, store.DamagedTombstones)
	if err == nil && damaged > 0 {
		err = fmt.Errorf("%w: %d", errDamaged, damaged)
	}
	return err
}

func printSegment(out io.Writer, s chunkstore.InspectedSegment) error {
	state := "open or truncated"
	switch {
	case s.ReadErr != nil:
		state = fmt.Sprintf("not completely readable (%v)", s.ReadErr)
	case s.Damaged:
		state = "damaged"
	case s.Sealed:
		state = "sealed"
	}
	fmt.Fprintf(out, "segment %s: %s, %d bytes, %d allocated, %d records\n", s.Name, state, s.Size, s.Allocated, len(s.Chunks))
	for _, c := range s.Chunks {
		fate := ""
		switch {
		case c.Dead:
			fate = " dead"
		case c.Err != nil:
			fate = " DAMAGED: " + c.Err.Error()
		}
		_, err := fmt.Fprintf(out, "  at %d: chunk %s, %d bytes, label %d, pieces %d, sequence %d%s\n",
			c.Offset, c.ID, c.Size, c.LabelSize, c.Pieces, c.Sequence, fate)
		if err != nil {
			return err
		}
	}
	return nil
}
