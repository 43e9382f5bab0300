// Package gomodule tests that a module outside this repository can use the packages that are meant for users.
package gomodule

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

func TestAnotherModuleFollowsTheGuide(t *testing.T) {
	testtier.Slow(t)
	var code, script string
	for _, ref := range []string{"guides/go-tests.md#write-a-test", "guides/go-tests.md#stop-and-start-nodes"} {
		for _, block := range manual.Read(t, ref).Blocks {
			if block.Language == "go" {
				code += block.Text
			} else {
				script += block.Text
			}
		}
	}
	top := t.TempDir()
	app := filepath.Join(top, "app")
	checkout, err := filepath.Abs("../..")
	if err := errors.Join(err,
		os.Symlink(checkout, filepath.Join(top, "partstore")),
		os.Mkdir(app, 0o700),
		os.WriteFile(filepath.Join(app, "upload_test.go"), []byte(code), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", "go mod init example.com/app\n"+script)
	cmd.Dir = app
	cmd.Env = append(cmd.Environ(), "GOWORK=off", "GOFLAGS="+os.Getenv("GOFLAGS")+" -v -vet=off")
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Count(string(out), "--- PASS: ") != 2 || strings.Contains(string(out), "level=") {
		t.Errorf("want two tests that pass without a log; got %v:\n%s", err, out)
	}
}
