// Package systemd names and controls the service that the Debian package installs.
package systemd

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

const (
	// Unit is the name of the service.
	Unit = "partstore"
	// SettingsFile is the file that the service reads.
	SettingsFile = "/etc/partstore/partstore.yaml"

	showTimeout = time.Minute
)

// Run runs systemctl. The unit's own timeouts, which an operator may raise, limit how long it waits.
func Run(ctx context.Context, args ...string) error {
	_, err := output(ctx, args...)
	return err
}

// Show returns the properties of the service, or "" if systemd is not running.
func Show(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, showTimeout)
	defer cancel()
	out, _ := output(ctx, "show", Unit)
	return out
}

func output(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return string(out), nil
}
