package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// newComposeBackup returns the command behind the service "backup" of docker-compose.yml.
func newComposeBackup(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "compose-backup DIRECTORY CHECKOUT [ARGUMENT...]",
		Short:   "Run partctl backup, and restore the Compose cluster's secrets too",
		Example: "  partd compose-backup /secrets /checkout restore /backup",
		Hidden:  true,
		Args:    cobra.MinimumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			command := append([]string{"/partctl", "backup"}, args[2:]...)
			if !slices.Contains(command, "restore") {
				return syscall.Exec(command[0], command, environ)
			}
			if err := runChild(cmd.Context(), command); err != nil {
				return err
			}
			if !datadir.AwaitsFirstStart(givenSetting(environ, "data_dir")) { // as after --help
				return nil
			}
			return writeComposeSecrets(args[0], args[1], environ)
		},
	}
	cmd.Flags().SetInterspersed(false) // the flags belong to the other program
	return cmd
}

func runChild(ctx context.Context, command []string) error {
	child := exec.CommandContext(ctx, command[0], command[1:]...)
	child.Stdin, child.Stdout, child.Stderr = os.Stdin, os.Stdout, os.Stderr
	child.Cancel = func() error { return child.Process.Signal(syscall.SIGTERM) }
	err := child.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return childExitError(exit.ExitCode())
	}
	return err
}

// restore writes the secrets of the backup that has just been restored into dataDir. It renames the files that it replaces.
func (s secretFiles) restore(dataDir string) error {
	saved, err := datadir.LoadSecrets(dataDir)
	if err != nil {
		return err
	}
	secrets, err := restoredComposeTokens(dataDir)
	if err != nil {
		return err
	}
	secrets["secret_access_key"] = saved.SecretAccessKey
	secrets["cluster_secret"] = saved.ClusterSecret
	secrets["sealing_keys"] = saved.SealingKeys
	suffix := "." + datadir.ReplacedPrefix + time.Now().UTC().Format("20060102T150405.000Z")
	for name, value := range secrets {
		if err := s.replace(name, value, suffix); err != nil {
			return err
		}
	}
	return nil
}

// replace writes a secret unless it is empty. A file with another value gets the suffix.
func (s secretFiles) replace(name, value, suffix string) error {
	if value == "" {
		return nil
	}
	kept, err := s.keep(name, value)
	if err != nil || strings.TrimSpace(kept) == strings.TrimSpace(value) {
		return err
	}
	path := composeSecretsDir + "/" + name
	if err := s.root.Rename(path, path+suffix); err != nil {
		return err
	}
	_, err = s.keep(name, value)
	return err
}

// restoredComposeTokens returns the token files by name, or none if the backup is not that of a Compose cluster.
func restoredComposeTokens(dataDir string) (map[string]string, error) {
	path := filepath.Join(dataDir, datadir.TokensName)
	text, err := textfile.ReadBytes(path, textfile.MaxMiB)
	if errors.Is(err, fs.ErrNotExist) {
		return map[string]string{}, nil
	} else if err != nil {
		return nil, err
	}
	tokens, err := admin.ReadTokens(path)
	if err != nil {
		return nil, err
	}
	fileOf := map[string]string{"operator": "admin_token", "status-page": "read_token", "prometheus": "metrics_token"}
	files := map[string]string{}
	for _, t := range tokens {
		if name, ok := fileOf[t.Name]; ok {
			files[name] = t.Secret
		}
	}
	if len(files) < len(fileOf) {
		return map[string]string{}, nil
	}
	files["admin_tokens"] = string(text)
	return files, nil
}
