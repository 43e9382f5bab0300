package main

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
)

// newComposeSecrets returns the command behind the service "secrets" of docker-compose.yml.
// scripts/make-env writes the same files on the host.
func newComposeSecrets(environ []string) *cobra.Command {
	var showVersion, check bool
	cmd := &cobra.Command{
		Use:   "compose-secrets DIRECTORY CHECKOUT",
		Short: "Generate the missing secrets of the Compose cluster",
		Long: `Generate the secrets that DIRECTORY/compose lacks, and give them to the owner of
the directory CHECKOUT. If PARTSTORE_DATA_DIR holds a cluster whose secret is
missing, the command fails and generates nothing. Existing secrets change only if
a backup has just been restored there: they are renamed, and replaced by its own.

With COMPOSE_SECRETS_SOCKET, a node reports there whether it holds a cluster, and
the command keeps running until it is stopped.`,
		Example: "  partd compose-secrets .secrets .",
		Hidden:  true,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 2 {
				return fmt.Errorf("%w: %s", errUsage, cmd.UseLine())
			}
			if showVersion {
				fmt.Fprintln(cmd.OutOrStdout(), version.Line("partd"))
			}
			dir, checkout := args[0], args[1]
			if check {
				_, err := os.Stat(filepath.Join(dir, composeSecretsDir, "admin_tokens")) // written last
				return err
			}
			if socket := getenv(environ, secretsSocketEnv); socket != "" {
				return runSecretsService(cmd.Context(), socket, dir, checkout, environ)
			}
			return writeComposeSecrets(dir, checkout, environ)
		},
	}
	cmd.Flags().BoolVar(&showVersion, "version", false, "also print the version") // the Compose file of 0.7 passes it
	cmd.Flags().BoolVar(&check, "check", false, "only check that the secrets have been written")
	return cmd
}

// composeSecretsDir is the directory that the nodes mount.
const composeSecretsDir = "compose"

// New secrets would lock the nodes out of each other, and could not decrypt their data.
var errSecretsLost = errors.New(`the volumes hold a cluster, but its secrets are missing. ` +
	`Restore the directory .secrets/compose, and run "docker compose up -d --force-recreate". ` +
	`To start over instead, run "docker compose down -v", which permanently deletes all data`)

// secretFiles writes the files of the Compose cluster's secrets.
type secretFiles struct {
	root     *os.Root // this process is root, so links must not lead it elsewhere
	uid, gid int
}

// lacksClusterSecret reports whether the cluster secret is neither in a directory of secrets nor in the environment.
func lacksClusterSecret(dir string, environ []string) bool {
	return isMissing(filepath.Join(dir, "cluster_secret")) && givenSetting(environ, "cluster_secret") == ""
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

func writeComposeSecrets(dir, checkout string, environ []string) error {
	data := givenSetting(environ, "data_dir")
	restored := data != "" && datadir.AwaitsFirstStart(data)
	if data != "" && datadir.HasCluster(data) && !restored && lacksClusterSecret(filepath.Join(dir, composeSecretsDir), environ) {
		return errSecretsLost
	}
	return withSecretFiles(dir, checkout, func(files secretFiles) error {
		if restored {
			if err := files.restore(data); err != nil {
				return err
			}
		}
		return files.generate(environ)
	})
}

// withSecretFiles gives the directories of the secrets to the owner of the checkout, and calls write.
func withSecretFiles(dir, checkout string, write func(secretFiles) error) (err error) {
	info, err := os.Stat(checkout)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, root.Close()) }()
	files := secretFiles{root: root}
	files.uid, files.gid = vfs.Owner(info)

	// The outer directory keeps other users of the host out. The containers' users see only the inner one.
	if err := cmp.Or(root.MkdirAll(composeSecretsDir, 0o755), files.adopt(".", 0o700), files.adopt(composeSecretsDir, 0o755)); err != nil {
		return fmt.Errorf("prepare %s: %w", dir, err)
	}
	if err := write(files); err != nil {
		return fmt.Errorf("write the secrets to %s: %w", dir, err)
	}
	return nil
}

// generate writes the secrets that are missing.
func (s secretFiles) generate(environ []string) (err error) {
	fresh, secrets := datadir.NewSecrets(), map[string]string{}
	for name, value := range map[string]string{
		"secret_access_key": fresh.SecretAccessKey, "cluster_secret": fresh.ClusterSecret, "sealing_keys": fresh.SealingKeys,
		"admin_token": rand.Text(), "read_token": rand.Text(), "metrics_token": rand.Text(), "grafana_password": rand.Text(),
	} {
		if secrets[name], err = s.keep(name, cmp.Or(givenSetting(environ, name), value)); err != nil {
			return err
		}
	}
	_, err = s.keep("admin_tokens", fmt.Sprintf("operator admin %s\nstatus-page read %s\nprometheus metrics %s\n",
		secrets["admin_token"], secrets["read_token"], secrets["metrics_token"]))
	if err != nil {
		return err
	}
	if err := s.sync(composeSecretsDir); err != nil {
		return err
	}
	return s.sync(".")
}

// givenSetting returns the value of a setting in the environment. An older .env has the secrets themselves.
func givenSetting(environ []string, name string) string { return getenv(environ, envName(name)) }

// keep returns the secret in a file. If there is no such file, it first writes value to it.
func (s secretFiles) keep(name, value string) (string, error) {
	path := composeSecretsDir + "/" + name
	kept, err := s.root.ReadFile(path)
	if errors.Is(err, syscall.EISDIR) { // Docker creates a directory when it has to mount a missing file
		err = cmp.Or(s.root.Remove(path), fs.ErrNotExist)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return strings.TrimSpace(string(kept)), err
	}
	temporary := path + ".tmp"
	if err := s.root.WriteFile(temporary, []byte(value), 0o644); err != nil {
		return "", err
	}
	if err := s.adopt(temporary, 0o644); err != nil {
		return "", err
	}
	if err := s.sync(temporary); err != nil {
		return "", err
	}
	return value, s.root.Rename(temporary, path)
}

// adopt sets the mode of a file. If the file is root's, as all are that Docker or this command
// creates, it gives it to the owner of the checkout.
func (s secretFiles) adopt(path string, mode fs.FileMode) error {
	info, err := s.root.Stat(path)
	if err != nil {
		return err
	}
	if uid, _ := vfs.Owner(info); uid == 0 && s.uid != 0 {
		err = s.root.Chown(path, s.uid, s.gid)
	}
	if err != nil || info.Mode().Perm() == mode {
		return err
	}
	return s.root.Chmod(path, mode)
}

func (s secretFiles) sync(path string) error {
	f, err := s.root.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}
