package gomodule

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

var exampleLink = regexp.MustCompile(`\]\(\.\./\.\./([\w/]+/example_test\.go)\)`)

// The test builds the examples that the reference links to, and runs those that state their output.
func TestExamplesWorkInAnotherModule(t *testing.T) {
	testtier.Slow(t)
	checkout, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(checkout, "docs/reference/go-api.md"))
	links := exampleLink.FindAllStringSubmatch(string(page), -1)
	if len(links) == 0 {
		t.Fatalf("the reference links to no example: %v", err)
	}
	app := t.TempDir()
	for _, link := range links {
		code, err := os.ReadFile(filepath.Join(checkout, link[1]))
		path := filepath.Join(app, link[1])
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, code, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	// Unlike a replace directive, a workspace reuses the packages that were compiled for the checkout.
	const script = `go mod init example.com/app; go work init . "$CHECKOUT"; go test -mod=readonly -vet=off ./...`
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir = app
	cmd.Env = append(cmd.Environ(), "GOWORK=", "CHECKOUT="+checkout)
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Count(string(out), "ok  \texample.com/app/") != len(links) {
		t.Errorf("want %d packages that pass; got %v:\n%s", len(links), err, out)
	}
}
