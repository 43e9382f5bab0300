package mc

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run returns the standard output and the warnings of a command.
func run(ctx context.Context, environ []string, args ...string) (string, error) {
	var out strings.Builder
	err := Run(ctx, args, Config{Environ: environ, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out})
	return out.String(), err
}

// shell runs command lines in one environment, which has an empty home.
type shell struct {
	t       *testing.T
	environ []string
}

func newShell(t *testing.T, environ ...string) shell {
	return shell{t, append([]string{"HOME=" + t.TempDir(), "TMPDIR=" + t.TempDir()}, environ...)}
}

func (s shell) ok(line string) string {
	s.t.Helper()
	out, err := run(s.t.Context(), s.environ, strings.Fields(line)...)
	if err != nil {
		s.t.Fatalf("%s: %v", line, err)
	}
	return out
}

func (s shell) fails(line, want string) {
	s.t.Helper()
	if _, err := run(s.t.Context(), s.environ, strings.Fields(line)...); err == nil || !strings.Contains(err.Error(), want) {
		s.t.Errorf("%s: %v, want an error with %q", line, err, want)
	}
}

func serve(t *testing.T, handler http.HandlerFunc) (url string) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(text), 0o644))
}

func TestRefusedCommandsSendAndCreateNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	sh := newShell(t, "MC_HOST_s="+serve(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s %s was sent", r.Method, r.URL) }))
	for line, want := range map[string]string{
		"":                                    "mc ready",
		"--json -C dir admin user policy s a": "partctl user",
		"cat s/b/k":                           "aws --endpoint-url URL s3 cp",
		"ilm import s/b":                      "provisioning file",
		"event ls s/b":                        "partctl bucket notification",
		"sql s/b":                             "S3 client",
		"ready":                               "one alias",
		"ready s --maintenance":               "ok-to-stop",
		"mirror --watch . s/b":                "unsupported flag --watch",
		"--debug ls s":                        "unsupported flag --debug",
		"--api S3v4 ls s":                     "unsupported flag --api",
		"mb s/b --region":                     "needs a value",
		"mb":                                  "usage: mc mb",
		"mb unknown/b":                        `"unknown" is not an alias`,
		"mb play/b":                           `"play" is not an alias`,
		"mb ./b":                              "mkdir",
		"rm -r --force s//b":                  "empty bucket name",
		"rm -r --force --dangerous s":         "names no bucket",
		"rm s/b":                              "mc rb",
		"rb s/b/folder":                       "--force",
		"version enable s/b/folder":           "whole bucket",
		"cp file unknown/b/":                  "neither",
		"cp s/b/k unknown/b/":                 `"unknown" is not an alias`,
		"mirror s/b unknown/b":                `"unknown" is not an alias`,
		"mirror s unknown":                    `"unknown" is not an alias`,
		"mirror --remove s/b/inner s/b":       "delete the source",
		"mirror --remove . s":                 "whole alias",
		"cp --attr a=b s/b/k file":            "local files",
		"cp --attr a='b file s/b":             "NAME=VALUE",
		"ilm add --transition-days 1 s/b":     "no storage tiers",
		"ilm add --prefix a s/b/c":            "either",
		"alias set a http://h k s --api S3v2": "use S3v4",
		"alias set a http://h k s --path up":  "auto, on or off",
		"alias set a h:9000 k s":              "http://",
		"alias set a http://h k":              "both",
	} {
		sh.fails(line, want)
	}
	if entries, err := os.ReadDir("."); err != nil || len(entries) > 0 {
		t.Errorf("the commands created %v, %v", entries, err)
	}
}

func TestHelpNeedsNoServer(t *testing.T) {
	for line, want := range map[string]string{"help": "mc event add", "alias --help": "mc alias set", "mb -h": "--with-lock", "--version": "Partstore"} {
		if out := newShell(t).ok(line); !strings.Contains(out, want) {
			t.Errorf("%s printed %q, want %q", line, out, want)
		}
	}
}

func TestAnErrorIsAlsoPrintedAsJSON(t *testing.T) {
	if out, err := run(t.Context(), newShell(t, "MC_JSON=on").environ, "ls", "unknown"); err == nil || !strings.Contains(out, `"status":"error"`) {
		t.Errorf("%q, %v", out, err)
	}
}

func TestTheEntryPointOfTheImageFindsCommandsOfMC(t *testing.T) {
	bin := t.TempDir()
	for _, program := range []string{"mc", "minio", "ls", "rm", "sh"} {
		must(t, os.WriteFile(filepath.Join(bin, program), []byte("#!/bin/sh\necho "+program+` "$@"`), 0o755))
	}
	want := map[string]string{
		"--insecure -C dir mb a/b": "mc --insecure -C dir mb a/b", "admin info a": "mc admin info a", "mc mb a/b": "mc mb a/b",
		"rm -r --force minio/b": "mc rm -r --force minio/b", "rm -r /data/b": "rm -r /data/b", "ls": "ls", "ls testdata": "ls testdata", "sh -c ls": "sh -c ls",
		"server /data": "minio server /data", "--certs-dir config server d": "minio --certs-dir config server d", "--version": "minio --version", "-C": "minio -C",
	}
	for _, c := range commands {
		for name := range strings.SplitSeq(c.names, ",") {
			want[name+" a/b"] = "mc " + name + " a/b"
		}
	}
	for line, want := range want {
		cmd := exec.CommandContext(t.Context(), "../../../../deploy/minio/docker-entrypoint.sh", strings.Fields(line)...)
		cmd.Env = []string{"PATH=" + bin}
		if out, err := cmd.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != want {
			t.Errorf("%s runs %q, %v; want %q", line, out, err, want)
		}
	}
}
