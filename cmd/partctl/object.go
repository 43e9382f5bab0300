package main

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

func newObject(e *env) *cobra.Command {
	return group("object", "Undelete objects, list their versions, and inspect their chunks", newObjectUndelete(e), newObjectVersions(e), newObjectInspect(e), newObjectLost(e))
}

func newObjectInspect(e *env) *cobra.Command {
	var version string
	cmd := &cobra.Command{
		Use:   "inspect BUCKET KEY",
		Short: "Verify every chunk of an object and show where it is stored",
		Long: `Read and verify every data and parity chunk of an object. With scheme 4+2 this
reads 1.5 times the object's size. The exit status is 3 unless all chunks are ok.

Chunk states:
  ok           every block was read and verified
  missing      the node does not have the chunk
  corrupt      a checksum does not match
  unavailable  the node is unreachable
  not-written  the chunk was skipped during the write and is not healed yet`,
		Example: `  partctl object inspect photos 2024/cat.jpg
  partctl object inspect photos 2024/cat.jpg --version-id null`,
		Args: exactly("BUCKET", "KEY"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			return e.objectInspect(ctx, c, args[0], args[1], metadata.VersionID(version))
		}),
	}
	cmd.Flags().StringVar(&version, "version-id", "", "inspect the version with this `ID` instead of the current one")
	return cmd
}

func (e *env) objectInspect(ctx context.Context, c *admin.Client, bucket, key string, id metadata.VersionID) error {
	r, err := c.InspectVersion(ctx, bucket, key, id)
	if err != nil {
		return err
	}
	if err := e.print(r, func(w io.Writer) { printObject(w, r) }); err != nil {
		return err
	}
	if r.State != admin.PartWhole {
		return errDegraded
	}
	return nil
}

func printObject(w io.Writer, r admin.ObjectReport) {
	t := newTable(w)
	t.AppendRow(row("bucket", r.Bucket))
	t.AppendRow(row("key", terminal.Word(r.Key)))
	if r.VersionID != "" {
		t.AppendRow(row("version", terminal.Word(string(r.VersionID))))
	}
	if r.Stub {
		t.AppendRow(row("size", size(r.Size)+`, still at the source; see "partctl migrate status"`))
	} else {
		t.AppendRow(row("id", r.ID))
		t.AppendRow(row("size", sizeInParts(r.Size, len(r.Parts))))
	}
	t.AppendRow(row("etag", r.ETag))
	t.AppendRow(row("modified", timestamp(r.Modified)))
	t.AppendRow(row("state", r.State))
	t.Render()
	for _, p := range r.Parts {
		fmt.Fprintf(w, "\npart %d: %s, %s, etag %s, modified %s, scheme %s, group %d, attempt %s\n",
			p.Number, p.State, size(p.Size), p.ETag, timestamp(p.Modified), p.Scheme, p.Group, p.Attempt)
		printChunks(w, p.Chunks)
	}
}

func printChunks(w io.Writer, chunks []admin.ChunkReport) {
	if len(chunks) == 0 {
		return
	}
	t := newTable(w, "  CHUNK", "SLOT", "NODE", "DRIVE", "STATE", "")
	for _, c := range chunks {
		t.AppendRow(row("  "+strconv.Itoa(c.Index), c.Slot, c.Node.Name, c.Store, c.State, c.Detail))
	}
	t.Render()
}
