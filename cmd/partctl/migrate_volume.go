package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/textfile"
)

const (
	volumeAccessKeyID = "minio-volume"
	minVolumeSecret   = 16
)

// volumeServer has the flags of "migrate serve-volume".
type volumeServer struct {
	listen, secretFile, certFile, keyFile string
}

func newMigrateServeVolume(e *env) *cobra.Command {
	var s volumeServer
	cmd := &cobra.Command{
		Use:   "serve-volume DIR",
		Short: "Serve the volume of a stopped MinIO as a migration source",
		Long: `Serve the data directory of a stopped single-drive MinIO as a read-only S3 store,
and print the command that adds it as a target. Run this on the machine that has
the volume, until the migration is finished. It changes nothing in DIR, and does
not contact the cluster.

Requests must be signed with the access key ID "minio-volume" and the secret in
--secret-file. If that file does not exist, it is created with a random secret.

If MinIO had a static KMS key, set the same environment variable here:
MINIO_KMS_SECRET_KEY, MINIO_KMS_SECRET_KEY_FILE or MINIO_KMS_MASTER_KEY.
Objects are sent decrypted, so use --tls-cert on a network that you do not trust.`,
		Example: "  partctl migrate serve-volume /srv/minio --listen 10.0.0.5:9010 --secret-file volume-secret",
		Args:    exactly("DIR"),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch err := cmp.Or(e.checkOutput(), refuseEmpty(cmd, "tls-cert"), refuseEmpty(cmd, "tls-key")); {
			case err != nil:
				return err
			case s.listen == "" || s.secretFile == "":
				return fmt.Errorf("%w: --listen and --secret-file are required", errUsage)
			case (s.certFile == "") != (s.keyFile == ""):
				return fmt.Errorf("%w: give both --tls-cert and --tls-key", errUsage)
			}
			return s.run(cmd, e, args[0])
		},
	}
	cmd.Flags().StringVar(&s.listen, "listen", "", "`host:port` to listen on, which every node must be able to reach (required)")
	cmd.Flags().StringVar(&s.secretFile, "secret-file", "", "`file` with the secret access key; created if it does not exist (required)")
	cmd.Flags().StringVar(&s.certFile, "tls-cert", "", "PEM `file` with a TLS certificate (default: plain HTTP)")
	cmd.Flags().StringVar(&s.keyFile, "tls-key", "", "PEM `file` with the private key of --tls-cert")
	for _, name := range []string{"listen", "secret-file", "tls-cert", "tls-key"} {
		refuseRepeats(cmd, name)
	}
	return cmd
}

// run serves until the command is interrupted.
func (s volumeServer) run(cmd *cobra.Command, e *env, dir string) error {
	key, err := minioKMSKey(cmd, e.getenv)
	if err != nil {
		return err
	}
	partlyFreed, err := miniovolume.ReadPartlyFreed(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // Open explains a missing file
		return err
	}
	if partlyFreed {
		return fmt.Errorf("cannot serve %s: it is partly freed, so some of its objects are only in Partstore; "+
			"start \"partd server\" on it, and migrate from that server", terminal.Word(dir))
	}
	volume, err := miniovolume.Open(dir, miniovolume.Keys{KMSSecretKey: key})
	if err != nil {
		return err
	}
	defer func() { _ = volume.Close() }() // it is only read
	volume.LogLeftovers(slog.New(slog.NewTextHandler(terminal.NewWriter(e.err), nil)))
	listener, address, err := s.openListener(cmd.Context())
	if err != nil {
		return err
	}
	defer listener.Close()
	secret, err := s.secret(cmd)
	if err != nil {
		return err
	}
	if err := s.announce(e, dir, address, key); err != nil {
		return err
	}
	server := &http.Server{
		Handler: volume.Handler(volumeAccessKeyID, secret), ErrorLog: log.New(terminal.NewWriter(e.err), "", log.LstdFlags),
		ReadHeaderTimeout: 10 * time.Second, ReadTimeout: time.Minute, IdleTimeout: time.Minute, MaxHeaderBytes: 64 << 10,
	}
	defer context.AfterFunc(cmd.Context(), func() { _ = server.Close() })()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// minioKMSKey returns the static key from the environment variables that MinIO reads, or "".
func minioKMSKey(cmd *cobra.Command, getenv func(string) string) (string, error) {
	key := cmp.Or(getenv("MINIO_KMS_SECRET_KEY"), getenv("MINIO_KMS_MASTER_KEY"))
	if file := getenv("MINIO_KMS_SECRET_KEY_FILE"); key == "" && file != "" {
		return readSecret(cmd, file)
	}
	return key, nil
}

func (s volumeServer) loadCertificate() (tls.Certificate, error) {
	cert, err := textfile.Read(s.certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.Read(s.keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair([]byte(cert), []byte(key))
}

// openListener also returns the URL at which clients reach the listener.
func (s volumeServer) openListener(ctx context.Context) (net.Listener, string, error) {
	var config *tls.Config
	if s.certFile != "" {
		certificate, err := s.loadCertificate()
		if err != nil {
			return nil, "", fmt.Errorf("cannot load --tls-cert and --tls-key: %w", err)
		}
		config = &tls.Config{Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS12}
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", s.listen)
	if err != nil {
		return nil, "", err
	}
	host, _, _ := net.SplitHostPort(s.listen) // Listen has accepted it
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "THIS_HOST"
	}
	if config != nil {
		return tls.NewListener(listener, config), "https://" + net.JoinHostPort(host, port), nil
	}
	return listener, "http://" + net.JoinHostPort(host, port), nil
}

// secret keeps a generated secret in a file, so that the target still works after a restart.
func (s volumeServer) secret(cmd *cobra.Command) (string, error) {
	if _, err := os.Lstat(s.secretFile); errors.Is(err, fs.ErrNotExist) && s.secretFile != "-" {
		f, err := os.OpenFile(s.secretFile, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return "", err
		}
		_, err = fmt.Fprintln(f, rand.Text())
		if err == nil {
			err = f.Sync()
		}
		if err := errors.Join(err, f.Close()); err != nil {
			return "", err
		}
	}
	secret, err := readSecret(cmd, s.secretFile)
	if err == nil && len(secret) < minVolumeSecret {
		err = fmt.Errorf("%s: the secret must have at least %d bytes; to generate one, name a file that does not exist", inputName(s.secretFile), minVolumeSecret)
	}
	return secret, err
}

func (s volumeServer) announce(e *env, dir, address, kmsKey string) error {
	return e.print(struct {
		URL         string `json:"url"`
		AccessKeyID string `json:"access_key_id"`
	}{address, volumeAccessKeyID}, func(w io.Writer) {
		add := []string{"partctl", "target", "add", "old", "--type", "s3", "--url", address, "--access-key-id", volumeAccessKeyID, "--secret-file", s.secretFile}
		fmt.Fprintf(w, "Serving %s read-only. Keep this running until the migration is finished.\nCopy the secret file to a node, and run there:\n  %s\n",
			terminal.Word(dir), terminal.Command(add))
		if name, _, ok := strings.Cut(kmsKey, ":"); ok {
			fmt.Fprintf(w, "To keep public SSE-KMS objects readable for anonymous clients, run this too before you start:\n  %s\n",
				terminal.Command([]string{"partctl", "kms", "create", name, "--public"}))
		}
		if s.certFile == "" {
			fmt.Fprintln(w, "Objects cross the network unencrypted. To prevent that, use --tls-cert and --tls-key.")
		}
	})
}
