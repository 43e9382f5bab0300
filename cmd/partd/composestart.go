package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/datadir"
)

// Variables of docker-compose.yml; see deploy/compose/DESIGN.md. They are no settings, so they lack our prefix.
const (
	secretsDirEnv    = "COMPOSE_SECRETS_DIR"
	secretsSocketEnv = "COMPOSE_SECRETS_SOCKET"
)

// What node1 reports about its volume to the service "secrets".
const (
	volumeIsNew      = 'n'
	volumeHasCluster = 'c'
)

const (
	secretsTimeout = time.Minute
	secretsPoll    = 50 * time.Millisecond
)

// runSecretsService writes the missing secrets, and returns when ctx ends. It generates those of
// a new cluster only after a node has reported a new volume.
func runSecretsService(ctx context.Context, socket, dir, checkout string, environ []string) error {
	err := withSecretFiles(dir, checkout, func(files secretFiles) error {
		if lacksClusterSecret(filepath.Join(dir, composeSecretsDir), environ) {
			volume, err := receiveVolumeReport(ctx, socket)
			if err != nil {
				return fmt.Errorf("wait for node1: %w", err)
			}
			if volume != volumeIsNew {
				return errSecretsLost
			}
		}
		return files.generate(environ)
	})
	if err != nil && ctx.Err() == nil {
		return err
	}
	<-ctx.Done()
	return nil
}

func receiveVolumeReport(ctx context.Context, socket string) (byte, error) {
	if err := os.Remove(socket); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	var conn net.Conn
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket})
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if err := os.Chmod(socket, 0o666); err != nil { // the node is another user
		return 0, err
	}
	var report [1]byte
	_, err = io.ReadFull(conn, report[:])
	return report[0], err
}

// sendVolumeReport ignores errors. The service listens only while it needs a report, and the node
// repeats it while it waits and whenever it restarts.
func sendVolumeReport(socket string, volume byte) {
	if socket == "" {
		return
	}
	conn, err := net.Dial("unixgram", socket)
	if err != nil {
		return
	}
	defer conn.Close()
	_ = conn.SetWriteDeadline(time.Now().Add(secretsPoll))
	_, _ = conn.Write([]byte{volume})
}

// awaitComposeSecrets makes a node of the Compose cluster wait until its secrets exist.
func awaitComposeSecrets(ctx context.Context, environ []string) error {
	dir, socket := getenv(environ, secretsDirEnv), getenv(environ, secretsSocketEnv)
	if dir == "" {
		return nil
	}
	volume := byte(volumeIsNew)
	if datadir.HasCluster(givenSetting(environ, "data_dir")) {
		volume = volumeHasCluster
	}
	deadline := time.Now().Add(secretsTimeout)
	for {
		missing := missingSecretFile(dir, environ)
		if missing == "" {
			return nil
		}
		sendVolumeReport(socket, volume)
		if volume == volumeHasCluster && lacksClusterSecret(dir, environ) {
			return errSecretsLost
		}
		if time.Now().After(deadline) {
			return fmt.Errorf(`%s does not exist. The first start needs the services secrets and node1: run "docker compose up -d"`, missing)
		}
		if err := tick.Sleep(ctx, secretsPoll); err != nil {
			return err
		}
	}
}

// missingSecretFile returns a file in dir that a setting names and that does not exist, or "".
func missingSecretFile(dir string, environ []string) string {
	for _, pair := range environ {
		name, path, _ := strings.Cut(pair, "=")
		namesFile := strings.HasPrefix(name, envPrefix) && strings.HasSuffix(name, "_FILE")
		if namesFile && filepath.Dir(path) == dir && isMissing(path) {
			return path
		}
	}
	return ""
}
