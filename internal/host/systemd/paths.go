package systemd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// PathsCommand is the hidden command with which partd prints the service's Paths. Only partd can read the settings.
const PathsCommand = "service-paths"

// Paths says where the service keeps its data, and where this machine reaches its admin API.
type Paths struct {
	DataDir   string   `json:"data_dir"`
	StoreDirs []string `json:"store_dirs"`
	AdminURL  string   `json:"admin_url"`
}

// ReadPaths returns the paths in the service's settings.
func ReadPaths(ctx context.Context) (p Paths, _ error) {
	out, err := runPartd(ctx, PathsCommand)
	if err != nil {
		return p, err
	}
	err = json.Unmarshal(out, &p)
	return p, err
}

// CheckSettings returns an error if the service would not start with its settings.
func CheckSettings(ctx context.Context) error {
	_, err := runPartd(ctx, "config", "check")
	return err
}

func runPartd(ctx context.Context, args ...string) ([]byte, error) {
	var problems bytes.Buffer
	cmd := exec.CommandContext(ctx, "partd", args...)
	cmd.Dir, cmd.Stderr = "/", &problems
	// With either variable, partd would not read the service's settings.
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(pair string) bool {
		return strings.HasPrefix(pair, "PARTSTORE_DATA_DIR=") || strings.HasPrefix(pair, "PARTSTORE_CONFIG=")
	})
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("read the settings of the service: %w: %s", err, strings.TrimSpace(problems.String()))
	}
	return out, nil
}
