package deploy

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestTheTarballHasProgramsThatKnowTheirVersion(t *testing.T) {
	dir := unpacked(t)
	for _, program := range []string{"partd", "partctl", "partload"} {
		if got := run(t, filepath.Join(dir, "bin", program), "version"); !strings.HasPrefix(got, program+" "+version+" ") {
			t.Errorf("%s version: %q, want %s", program, got, version)
		}
	}
	run(t, "grep", "-q", "github.com/hashicorp/raft@v", filepath.Join(dir, "NOTICES"))
	if got := run(t, "env", "-C", packages, "LC_ALL=C", "sha256sum", "--check", "SHA256SUMS"); strings.Count(got, ": OK") != 3 {
		t.Errorf("checksums:\n%s", got)
	}
}

func TestPackagesHaveManPagesAndCompletions(t *testing.T) {
	dir, deb := unpacked(t), t.TempDir()
	run(t, "dpkg-deb", "--extract", packaged(t, ".deb"), deb)
	run(t, "diff", "--recursive", "--exclude=doc", "--exclude=lintian", "--exclude=partstore", dir+"/share", deb+"/usr/share")
	for _, program := range []string{"partd", "partctl", "partload"} {
		run(t, "bash", "-ec", `source "$0/bash-completion/completions/$1"; complete -p "$1"
			grep -q "^#compdef $1" "$0/zsh/vendor-completions/_$1"
			grep -q "^complete -c $1" "$0/fish/vendor_completions.d/$1.fish"`, dir+"/share", program)

		page := strings.ReplaceAll(run(t, "zcat", dir+"/share/man/man1/"+program+".1.gz"), `\-`, "-")
		documented := "partload verify" // its reference has no section for each command
		if program != "partload" {
			documented = run(t, "grep", "-oP", `^#+ \K`+program+" .+", root+"/docs/reference/"+program+".md")
		}
		for command := range strings.Lines(documented) {
			if command = strings.TrimSpace(command); !strings.Contains(page, "\n.SS "+command+"\n") {
				t.Errorf("the man page lacks %q", command)
			}
		}
	}
}

// The script installs, starts, upgrades and purges in a copy of this machine that ends with it.
func TestTheLifeOfTheDebianPackage(t *testing.T) {
	isolated := []string{"unshare", "--mount", "--net", "--pid", "--fork", "bash", "testdata/in-a-copy", t.TempDir(), packaged(t, ".deb")}
	need(t, append(isolated, "dpkg --status passwd && ! getent passwd partstore")...)
	script, err := os.ReadFile("testdata/life-of-the-package")
	must(t, err)
	t.Log(run(t, append(isolated, string(script))...))
}

// Each procedure runs in a copy of this machine. The installed settings must be valid for the user partstore.
func TestTheInstallGuide(t *testing.T) {
	if got := commands(t, "guides/install.md#build-the-packages"); got != "scripts/package" {
		t.Errorf("the guide builds with %q, and the tests with scripts/package", got)
	}
	for ref, ending := range map[string]string{
		"guides/install.md#install-on-debian-or-ubuntu": ".deb",
		"guides/install.md#install-on-another-linux":    ".tar.gz",
	} {
		t.Run(ending, func(t *testing.T) {
			file := packaged(t, ending)
			isolated := []string{"unshare", "--mount", "--net", "--pid", "--fork", "bash", "testdata/in-a-copy", t.TempDir(), file}
			need(t, append(isolated, "dpkg --status apt passwd && ! getent passwd partstore")...)
			out := run(t, append(isolated, strings.Join([]string{
				`cd "$(mktemp -d)" && mv /partstore.deb ` + filepath.Base(file),
				strings.ReplaceAll(commands(t, ref), "amd64", runtime.GOARCH),
				"perl -c /etc/needrestart/conf.d/partstore.conf",
				"cd / && setpriv --reuid partstore --regid partstore --clear-groups partd config check --config /etc/partstore/partstore.yaml",
			}, "\n"))...)
			if !strings.Contains(out, "partd "+version) {
				t.Errorf("partd %s is not installed:\n%s", version, out)
			}
		})
	}
}

func TestLintianHasNoWarning(t *testing.T) {
	need(t, "lintian", "--version")
	run(t, "lintian", "--fail-on", "error,warning", packaged(t, ".deb"))
}

func TestAReleaseUpgradesItsDevelopmentPackages(t *testing.T) {
	need(t, "dpkg", "--version")
	previous := "0"
	for _, v := range []string{"v1.1.0", "v1.2.0+20260102150405.ffffffffffff", "v1.2.0+20260103150405.0123456789ab", "v1.2.0-rc1", "v1.2.0"} {
		next := run(t, "bash", "-ec", `source "$0/scripts/lib-package"; debian_version "$1"`, root, v)
		run(t, "dpkg", "--compare-versions", previous, "lt", next)
		previous = next
	}
}
