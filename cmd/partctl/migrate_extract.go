package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
)

// extractedVolume is the result of "migrate extract".
type extractedVolume struct {
	Dir  string `json:"dir"`
	Keys int    `json:"keys"`
}

func newMigrateExtract(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "extract DIR NEW_DIR",
		Short: "Copy the objects that only MinIO can read to a new MinIO volume",
		Long: `Copy the keys that Partstore cannot read, such as SSE-C and tiered objects, from
the MinIO volume DIR to the empty directory NEW_DIR, with MinIO's users and
settings. Use this if DIR is partly freed, so that MinIO refuses to start on it.
Then start a temporary MinIO on NEW_DIR, and download the objects from it.
Keys that are already freed exist only in Partstore.

Run this on the machine that has the volume. It changes nothing in DIR, and the
node can keep running. If MinIO had a static KMS key, set the same variable here:
MINIO_KMS_SECRET_KEY, MINIO_KMS_SECRET_KEY_FILE or MINIO_KMS_MASTER_KEY.`,
		Example: "  partctl migrate extract /data /tmp/extracted",
		Args:    exactly("DIR", "NEW_DIR"),
	}
	all := cmd.Flags().Bool("all", false, "copy every key that DIR still has, for objects whose copy fails for another reason")
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return e.extractVolume(cmd, args[0], args[1], *all) }
	return cmd
}

func (e *env) extractVolume(cmd *cobra.Command, from, to string, all bool) error {
	if err := e.checkOutput(); err != nil {
		return err
	}
	if from == "" || to == "" {
		return fmt.Errorf("%w: DIR and NEW_DIR must not be empty", errUsage)
	}
	key, err := minioKMSKey(cmd, e.getenv)
	if err != nil {
		return err
	}
	volume, err := miniovolume.Open(from, miniovolume.Keys{KMSSecretKey: key})
	if err != nil {
		return err
	}
	defer func() { _ = volume.Close() }() // it is only read
	keys, err := volume.Extract(cmd.Context(), to, all)
	if err != nil {
		return fmt.Errorf("cannot extract from %s: %w", terminal.Word(from), err)
	}
	return e.print(extractedVolume{Dir: to, Keys: keys}, func(w io.Writer) {
		if keys == 0 {
			fmt.Fprintln(w, "No keys were copied. Without --all, only those whose metadata shows that Partstore cannot read them are copied.")
			return
		}
		fmt.Fprintf(w, "Copied %s to %s. It lacks the other keys, so keep your applications on Partstore.\n",
			words.Count(keys, "key"), terminal.Word(to))
		fmt.Fprintf(w, "Start a temporary MinIO with its old variables and certificates:\n  %s\n",
			terminal.Command([]string{"minio", "server", to, "--address", "127.0.0.1:9100"}))
		fmt.Fprintln(w, `Download the versions that "partctl migrate volume" lists as failed, and upload them to Partstore.`)
		fmt.Fprintln(w, "Each upload becomes the current version, so give old and deleted versions another key.")
		fmt.Fprintln(w, "Set any retention and legal hold again.")
	})
}
