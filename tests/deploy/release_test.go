package deploy

import (
	"debug/buildinfo"
	"debug/elf"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

func TestAReleaseNumberBelongsToOneCommit(t *testing.T) {
	dir := t.TempDir()
	run(t, "bash", "-ec", `cd "$0"; cp -r --parents scripts internal/version "$1"; cd "$1"
		commit() { git -c user.name=test -c user.email=test@example.com commit --allow-empty -m test; }
		git init; git add .; commit
		source scripts/lib; git tag "$(release_version)"; commit`, root, dir)
	for _, want := range []string{"is the tag of another commit", "the checkout has changes"} {
		if _, err := try(dir + "/scripts/release"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		run(t, "touch", dir+"/uncommitted")
	}
}

func TestRelease(t *testing.T) {
	soakTier(t)
	if _, err := try("bash", "-c", `source "$0"/scripts/lib; is_debian`, root); err != nil {
		t.Skip("SKIPPED: a release is built on Debian")
	}
	// A candidate, so that it can be published. No other run has its number.
	version := fmt.Sprintf("%s-rc%d", run(t, "bash", "-c", `source "$0"/scripts/lib; release_version`, root), time.Now().UnixNano())
	// The chart contains the address of the registry, which must therefore be known first.
	to := newDestination(t)
	t.Setenv("PACKAGE_VERSION", version)
	t.Setenv("IMAGE_REPOSITORY", to.image)
	t.Setenv("DEBIAN_PACKAGES", t.TempDir())
	dir, number := t.TempDir(), version[1:]
	run(t, root+"/scripts/release", "-o", dir)

	t.Run("files", func(t *testing.T) {
		if got := run(t, "env", "-C", dir, "LC_ALL=C", "sha256sum", "--check", "SHA256SUMS"); strings.Count(got, ": OK") != 16 {
			t.Errorf("checksums:\n%s", got)
		}
		for _, line := range []string{`^go\tstdlib\tgo1`, `^go\tgithub.com/hashicorp/raft\tv.*\th1:`, `^deb\tlibc6:arm64\t.*\tglibc=\d`} {
			run(t, "grep", "-P", line, dir+"/partstore_"+number+"_dependencies.tsv")
		}
		chart := run(t, "tar", "-xOf", dir+"/partstore-"+number+".tgz", "partstore/Chart.yaml")
		if !strings.Contains(chart, "\nversion: "+number) || !strings.Contains(chart, `appVersion: "`+number+`"`) {
			t.Errorf("Chart.yaml:\n%s", chart)
		}
	})
	t.Run("macOS and Windows", func(t *testing.T) { checkDeveloperArchives(t, dir, number) })
	t.Run("OCI archives", func(t *testing.T) {
		checkArchitectures(t, dir+"/partstore_"+number+".oci.tar", "partd")
		checkArchitectures(t, dir+"/partstore-minio_"+number+".oci.tar", "partd", "usr/bin/curl")
	})
	t.Run("Debian sources", func(t *testing.T) { checkSources(t, dir, number) })
	t.Run("publish", func(t *testing.T) {
		need(t, "git", "diff", "--quiet", "HEAD")
		r := release{tag: version, checkout: t.TempDir(), files: dir}
		run(t, "sh", "-c", `git clone "$0" "$1" && git -C "$1" tag "$2"`, root, r.checkout, r.tag)
		to.mustPublish(t, r)
		to.checkPublished(t, r)
		checkArchitectures(t, to.pull(t, number), "partd")
		checkArchitectures(t, to.pull(t, number+"-minio"), "partd", "usr/bin/curl")
	})
	t.Run("docker load", func(t *testing.T) {
		need(t, "docker", "info")
		image := "partstore:" + number + "-minio"
		run(t, "docker", "load", "--input", dir+"/partstore-minio_"+number+"_"+runtime.GOARCH+".image.tar.gz")
		defer run(t, "docker", "rmi", image)
		if got := run(t, "docker", "run", "--rm", "--network", "none", image, "partd", "version"); !strings.Contains(got, version) {
			t.Errorf("the image has %s", got)
		}
	})
	t.Run("arm64", func(t *testing.T) {
		isolated := []string{"unshare", "--net", "--pid", "--fork", "--mount-proc"}
		need(t, append(isolated, "qemu-aarch64", "--version")...)
		t.Log(run(t, append(isolated, "bash", "testdata/store-on-arm64", dir+"/partstore_"+number+"_arm64.tar.gz", t.TempDir())...))
	})
	t.Run("another checkout gives the same bytes", func(t *testing.T) {
		need(t, "git", "diff", "--quiet", "HEAD")
		clone := filepath.Join(t.TempDir(), "another checkout")
		run(t, "sh", "-c", `umask 077 && git clone "$0" "$1" && TZ=XST-9 LC_ALL=C.UTF-8 GOAMD64=v3 make -C "$1" release`, root, clone)
		run(t, "diff", "--recursive", dir, clone+"/bin/release")
	})
}

// checkSources checks that the release has each source package of the dependency list, with all its files.
func checkSources(t *testing.T, dir, number string) {
	t.Helper()
	tree := t.TempDir()
	run(t, "tar", "-C", tree, "--strip-components=1", "-xf", dir+"/partstore-minio_"+number+"_sources.tar")
	sources := run(t, "awk", "-F\t", `$1 == "deb" && !seen[$5]++ { print $5 }`, dir+"/partstore_"+number+"_dependencies.tsv")
	for source := range strings.FieldsSeq(sources) {
		name, withEpoch, _ := strings.Cut(source, "=")
		description := name + "_" + withEpoch[strings.Index(withEpoch, ":")+1:] + ".dsc"
		run(t, "bash", "-ec", `cd "$0"; awk '/^[^ ]/ { on = /^Checksums-Sha256:/; next } on { print $1 "  " $3 }' "$1" | sha256sum --check`,
			tree, description)
	}
}

// checkDeveloperArchives checks that each archive has the programs for its system, and their notices.
func checkDeveloperArchives(t *testing.T, dir, number string) {
	t.Helper()
	for target, programs := range map[string]string{
		"darwin-amd64":  "partctl partd partload",
		"darwin-arm64":  "partctl partd partload",
		"windows-amd64": "partctl.exe partload.exe",
	} {
		tree := t.TempDir()
		run(t, "tar", "-C", tree, "--strip-components=1", "-xf", dir+"/partstore_"+number+"_"+target+".tar.gz")
		run(t, "grep", "Apache License", tree+"/LICENSE")
		system, arch, _ := strings.Cut(target, "-")
		for program := range strings.FieldsSeq(programs) {
			info, err := buildinfo.ReadFile(filepath.Join(tree, "bin", program))
			must(t, err)
			if text := info.String(); !strings.Contains(text, "GOOS="+system) || !strings.Contains(text, "GOARCH="+arch) {
				t.Errorf("%s for %s:\n%s", program, target, text)
			}
			for _, module := range info.Deps {
				run(t, "grep", "-Fx", module.Path+"@"+module.Version, tree+"/NOTICES")
			}
		}
	}
}

type ociDescriptor struct {
	Digest   string
	Platform struct{ Architecture string }
}

// checkArchitectures checks that an OCI archive holds one image, with the right programs for each architecture.
func checkArchitectures(t *testing.T, archive string, programs ...string) {
	t.Helper()
	layout := t.TempDir()
	run(t, "tar", "-C", layout, "-xf", archive)
	blob := func(d ociDescriptor) string {
		path := filepath.Join(layout, "blobs", strings.Replace(d.Digest, ":", "/", 1))
		if sum := run(t, "sha256sum", path); !strings.HasPrefix(sum, filepath.Base(path)) {
			t.Fatalf("wrong digest: %s", sum)
		}
		return path
	}
	read := func(path string) (document struct{ Manifests, Layers []ociDescriptor }) {
		text, err := os.ReadFile(path)
		must(t, err)
		must(t, json.Unmarshal(text, &document))
		return document
	}
	images := read(layout + "/index.json").Manifests
	if len(images) != 1 {
		t.Fatalf("%s has %d images", archive, len(images))
	}
	missing := map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}
	for _, manifest := range read(blob(images[0])).Manifests {
		tree, arch := t.TempDir(), manifest.Platform.Architecture
		for _, layer := range read(blob(manifest)).Layers {
			run(t, "tar", "-C", tree, "-xzf", blob(layer))
		}
		for _, program := range programs {
			file, err := elf.Open(filepath.Join(tree, program))
			must(t, err)
			file.Close()
			if file.Machine != missing[arch] {
				t.Errorf("%s: %s for %s is built for %s", archive, program, arch, file.Machine)
			}
		}
		delete(missing, arch)
	}
	if len(missing) > 0 {
		t.Errorf("%s lacks %v", archive, missing)
	}
}
