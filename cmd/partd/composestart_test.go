package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// startSecretsService runs the service in the working directory. It returns the environment of a node that
// does not report its volume, and a channel for the service's result.
func startSecretsService(ctx context.Context, t *testing.T) ([]string, <-chan error) {
	t.Helper()
	t.Chdir(t.TempDir()) // the path of a socket must be short
	failOn(t, os.Mkdir(".secrets", 0o755))
	failOn(t, os.Mkdir("data", 0o755))
	ended := make(chan error, 1)
	go func() { ended <- runSecretsService(ctx, "socket", ".secrets", ".", nil) }()
	return []string{
		secretsDirEnv + "=.secrets/compose", "PARTSTORE_DATA_DIR=data", "PARTSTORE_ADMIN_TOKENS_FILE=.secrets/compose/admin_tokens",
	}, ended
}

func TestComposeSecretsAreGeneratedWhenNode1IsNew(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	environ, ended := startSecretsService(ctx, t)
	briefly, cancel := context.WithTimeout(ctx, 4*secretsPoll)
	defer cancel()
	if err := awaitComposeSecrets(briefly, environ); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("without node1, another node stops waiting: %v", err)
	}
	failOn(t, awaitComposeSecrets(ctx, append(environ, secretsSocketEnv+"=socket")))
	select {
	case err := <-ended:
		t.Fatalf("the service has exited: %v", err)
	case <-time.After(2 * secretsPoll):
	}
	stop()
	failOn(t, <-ended)
}

func TestComposeSecretsAreNotGeneratedWhenNode1HasACluster(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), secretsTimeout)
	defer cancel()
	environ, ended := startSecretsService(ctx, t)
	failOn(t, os.WriteFile(filepath.Join("data", "node.json"), []byte("any cluster"), 0o600))
	for len(ended) == 0 { // as Docker restarts the node
		if err := awaitComposeSecrets(ctx, append(environ, secretsSocketEnv+"=socket")); !errors.Is(err, errSecretsLost) {
			t.Fatalf("the node returns %v", err)
		}
		time.Sleep(secretsPoll)
	}
	if err, written := <-ended, readComposeSecrets(t, "."); !errors.Is(err, errSecretsLost) || len(written) > 0 {
		t.Errorf("the service returns %v, and wrote %q", err, written)
	}
}
