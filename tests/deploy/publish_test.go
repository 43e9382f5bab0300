package deploy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	"helm.sh/helm/v4/pkg/registry"
	"oras.land/oras-go/v2"
	"oras.land/oras-go/v2/content/oci"
	"oras.land/oras-go/v2/registry/remote"
	"oras.land/oras-go/v2/registry/remote/auth"
)

// release is a checkout of a tag, and the files that were built from it.
type release struct{ tag, checkout, files string }

// smallRelease builds a release whose programs are one line of text.
func (d *destination) smallRelease(t *testing.T, tag string) release {
	t.Helper()
	return d.rebuild(t, release{tag: tag, checkout: t.TempDir()})
}

// rebuild builds the checkout into a new directory, with the given variables.
func (d *destination) rebuild(t *testing.T, r release, env ...string) release {
	t.Helper()
	r.files = t.TempDir()
	build := []string{"testdata/small-release", root, r.checkout, r.files, r.tag}
	run(t, slices.Concat([]string{"env", "IMAGE_REPOSITORY=" + d.image}, env, build)...)
	return r
}

// script runs scripts/publish without the caller's credentials and proxies.
func (d *destination) script(t *testing.T, r release, token string, args ...string) (string, error) {
	t.Helper()
	command := exec.CommandContext(t.Context(), r.checkout+"/scripts/publish", args...)
	command.Env = []string{
		"PATH=" + d.dir + ":" + os.Getenv("PATH"), "HOME=" + d.dir, "GITHUB_TOKEN=" + token, "REGISTRY_AUTH_FILE=" + d.dir + "/auth.json",
		"SSL_CERT_FILE=" + d.dir + "/ca.pem", "CURL_CA_BUNDLE=" + d.dir + "/ca.pem",
	}
	out, err := command.CombinedOutput()
	if bytes.Contains(out, []byte(apiToken)) || bytes.Contains(out, []byte(registryPassword)) {
		t.Errorf("the output has a secret:\n%s", out)
	}
	return string(out), err
}

func (d *destination) arguments(r release) []string {
	return []string{"--api", d.server.URL, "--repository", repositoryName, "--image", d.image, r.tag, r.files}
}

func (d *destination) pushTag(t *testing.T, r release) {
	t.Helper()
	commit := run(t, "git", "-C", r.checkout, "rev-parse", "HEAD")
	d.locked(func() { d.tags[r.tag] = commit })
}

func (d *destination) mustPublish(t *testing.T, r release) {
	t.Helper()
	d.pushTag(t, r)
	if out, err := d.script(t, r, apiToken, d.arguments(r)...); err != nil {
		t.Fatalf("publish %s: %v\n%s", r.tag, err, out)
	}
}

func (d *destination) mustFail(t *testing.T, r release, want string) {
	t.Helper()
	d.pushTag(t, r)
	if out, err := d.script(t, r, apiToken, d.arguments(r)...); err == nil || !strings.Contains(out, want) {
		t.Fatalf("publish %s: got %v, want %q\n%s", r.tag, err, want, out)
	}
}

// mustRefuse also checks that nothing was sent.
func (d *destination) mustRefuse(t *testing.T, r release, want string) {
	t.Helper()
	d.takeWrites()
	d.mustFail(t, r, want)
	d.checkNoWrites(t)
}

func (d *destination) checkNoWrites(t *testing.T) {
	t.Helper()
	if writes := d.takeWrites(); len(writes) > 0 {
		t.Errorf("sent %q", writes)
	}
}

// pull downloads all architectures of an image with ORAS, which verifies each digest, and returns an OCI archive.
func (d *destination) pull(t *testing.T, tag string) string {
	t.Helper()
	from, err := remote.NewRepository(d.image)
	must(t, err)
	login := auth.StaticCredential(from.Reference.Registry, auth.Credential{Username: "owner", Password: registryPassword})
	from.Client = &auth.Client{Client: d.server.Client(), Credential: login}
	dir, archive := t.TempDir(), t.TempDir()+"/image.tar"
	layout, err := oci.New(dir)
	must(t, err)
	top, err := oras.Copy(t.Context(), from, tag, layout, tag, oras.DefaultCopyOptions)
	must(t, err)
	index, err := json.Marshal(map[string]any{"manifests": []any{top}}) // ORAS also lists each architecture
	must(t, err)
	must(t, os.WriteFile(dir+"/index.json", index, 0o600))
	run(t, "tar", "-C", dir, "-cf", archive, "index.json", "blobs")
	return archive
}

// checkImage checks that a tag has exactly the blobs of one of the release's OCI archives.
func (d *destination) checkImage(t *testing.T, tag string, r release, name string) {
	t.Helper()
	const describe = `tar -xOf "$0" index.json | jq -r '.manifests[].digest'; tar -tf "$0" | sort | grep 'sha256/.'`
	got, want := run(t, "sh", "-c", describe, d.pull(t, tag)), run(t, "sh", "-c", describe, r.files+"/"+name+"_"+r.tag[1:]+".oci.tar")
	if got != want {
		t.Errorf("%s is not %s %s:\n%s\nwant\n%s", tag, name, r.tag, got, want)
	}
}

// checkChart pulls and renders the chart with Helm.
func (d *destination) checkChart(t *testing.T, r release) {
	t.Helper()
	number := r.tag[1:]
	helm, err := registry.NewClient(registry.ClientOptHTTPClient(d.server.Client()), registry.ClientOptCredentialsFile(d.dir+"/auth.json"))
	must(t, err)
	pulled, err := helm.Pull(d.image + "/charts/partstore:" + number)
	must(t, err)
	if meta := pulled.Chart.Meta; meta.Version != number || string(pulled.Chart.Data) != fileText(t, r.files+"/partstore-"+number+".tgz") {
		t.Errorf("the registry has another chart: %+v", meta)
	}
	chart, err := loader.LoadArchive(bytes.NewReader(pulled.Chart.Data))
	must(t, err)
	scope, err := util.ToRenderValues(chart, nil, common.ReleaseOptions{Name: "media", Namespace: "storage"}, nil)
	must(t, err)
	files, err := engine.RenderWithClientProvider(chart, scope, installed{})
	must(t, err)
	want := fmt.Sprintf(`image: "%s:%s"`, d.image, number)
	if got := files["partstore/templates/statefulset.yaml"]; !strings.Contains(got, want) {
		t.Errorf("the chart lacks %s:\n%s", want, got)
	}
}

func (d *destination) checkPublished(t *testing.T, r release) {
	t.Helper()
	d.checkImage(t, r.tag[1:], r, "partstore")
	d.checkImage(t, r.tag[1:]+"-minio", r, "partstore-minio")
	d.checkChart(t, r)
	published := d.release(t, r.tag)
	if published.Draft || published.Prerelease != strings.Contains(r.tag, "-rc") {
		t.Errorf("%s: draft %t, prerelease %t", r.tag, published.Draft, published.Prerelease)
	}
	got, want := map[string]string{}, map[string]string{}
	for _, asset := range published.assets {
		got[asset.Name] = asset.Digest
	}
	for line := range strings.Lines(run(t, "sh", "-c", `cd "$0" && sha256sum *`, r.files)) {
		want[strings.TrimSpace(line[64:])] = "sha256:" + line[:64]
	}
	if !maps.Equal(got, want) {
		t.Errorf("assets:\n%v\nwant\n%v", got, want)
	}
}

func (d *destination) checkLatest(t *testing.T, r release) {
	t.Helper()
	d.checkImage(t, "latest", r, "partstore")
	d.checkImage(t, "minio", r, "partstore-minio")
	d.locked(func() {
		if d.latest != r.tag {
			t.Errorf("the latest release is %q, want %s", d.latest, r.tag)
		}
	})
}

// failing responds with an error to each request whose method and URL start and end as given.
func failing(start, end string, status int, code string) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, r *http.Request) bool {
		line := r.Method + " " + r.URL.RequestURI()
		if !strings.HasPrefix(line, start) || !strings.HasSuffix(line, end) {
			return false
		}
		registryError(w, status, code)
		return true
	}
}

func TestPublishSendsEverythingOnce(t *testing.T) {
	t.Parallel()
	d := newDestination(t)
	for _, tool := range []string{"curl", "skopeo"} {
		path, err := exec.LookPath(tool)
		must(t, err)
		must(t, os.WriteFile(filepath.Join(d.dir, tool), fmt.Appendf(nil, "#!/bin/sh\necho \"$*\" >>~/commands\nexec %q \"$@\"\n", path), 0o700))
	}
	r := d.smallRelease(t, "v1.2.0")
	d.mustPublish(t, r)
	d.checkPublished(t, r)
	d.checkLatest(t, r)
	if writes := d.takeWrites(); !strings.HasPrefix(writes[len(writes)-1], "PATCH /repos/") {
		t.Errorf("the release did not become visible last: %q", writes)
	}
	if commands := fileText(t, d.dir+"/commands"); strings.Contains(commands, apiToken) || strings.Contains(commands, registryPassword) {
		t.Errorf("a command line has a secret:\n%s", commands)
	}
	base := "https://git.example.com/" + repositoryName + "/blob/v1.2.0/"
	want := "Summary.\n\n### Added\n\n- [Guide](" + base + "docs/guide.md#step), [earlier](" + base + "CHANGELOG.md#01), " +
		"[site](https://example.com/).\n\n\n### Images and chart"
	if notes := d.release(t, r.tag).Body; !strings.HasPrefix(notes, want) {
		t.Errorf("notes:\n%s\nwant\n%s", notes, want)
	}

	d.mustPublish(t, r)
	d.checkNoWrites(t)
	d.mustRefuse(t, d.rebuild(t, r, "CONTENT=other"), "release v1.2.0 exists with other content")
}

func TestPublishMovesLatestOnlyForwards(t *testing.T) {
	t.Parallel()
	d := newDestination(t)
	first := d.smallRelease(t, "v1.9.0")
	d.mustPublish(t, first)
	candidate := d.smallRelease(t, "v1.10.0-rc1")
	d.mustPublish(t, candidate)
	d.checkPublished(t, candidate)
	d.checkLatest(t, first)

	// This version moves the images' tags, and then fails to become visible.
	newest := d.smallRelease(t, "v1.10.0")
	d.inject(failing("PATCH /repos/", "", http.StatusBadGateway, "UNKNOWN"))
	d.mustFail(t, newest, "HTTP 502")
	d.inject(nil)
	d.mustPublish(t, d.smallRelease(t, "v1.9.1"))
	d.checkImage(t, "latest", newest, "partstore")
	d.mustPublish(t, newest)
	d.checkLatest(t, newest)

	patch := d.smallRelease(t, "v1.9.2")
	d.mustPublish(t, patch)
	d.checkPublished(t, patch)
	d.checkLatest(t, newest)
}

func TestPublishContinuesAfterAFailure(t *testing.T) {
	t.Parallel()
	d := newDestination(t)
	r := d.smallRelease(t, "v1.2.3")
	other := d.rebuild(t, r, "CONTENT=other")
	failAt := func(r release, start, end, want string) {
		t.Helper()
		d.inject(failing(start, end, http.StatusBadGateway, "UNKNOWN"))
		d.mustFail(t, r, want)
		d.inject(nil)
		if !d.release(t, r.tag).Draft {
			t.Fatalf("the release is visible after a failure of %s%s", start, end)
		}
	}
	// The draft gets files of another build, and the remains of an interrupted upload.
	failAt(other, "POST /uploads/", "arm64.deb", "HTTP 502")
	d.locked(func() {
		d.releases[0].assets = append(d.releases[0].assets, githubAsset{ID: 1000, Name: "partstore_1.2.3_arm64.deb", State: "starter"})
	})
	failAt(r, "PUT /v2/", "/manifests/1.2.3-minio", "cannot push")
	d.mustRefuse(t, other, ":1.2.3 exists with other content")
	failAt(r, "PUT /v2/", "/charts/partstore/manifests/1.2.3", "cannot push")
	failAt(r, "PUT /v2/", "/manifests/minio", "cannot push")
	d.mustPublish(t, r)
	d.checkPublished(t, r)
	d.checkLatest(t, r)
}

func TestPublishTakesNoErrorForAbsence(t *testing.T) {
	t.Parallel()
	d := newDestination(t)
	r := d.smallRelease(t, "v1.2.3")
	for status, code := range map[int]string{500: "UNKNOWN", 401: "UNAUTHORIZED", 404: "UNSUPPORTED"} {
		d.inject(failing("GET /v2/", "/charts/partstore/manifests/1.2.3", status, code))
		d.mustRefuse(t, r, "cannot tell whether")
	}
	d.inject(failing("GET /repos/", "/releases?per_page=100&page=1", http.StatusInternalServerError, "UNKNOWN"))
	d.mustRefuse(t, r, "HTTP 500")

	d.inject(failing("GET /v2/", "/manifests/1.2.3", http.StatusForbidden, "DENIED"))
	d.mustFail(t, r, "cannot tell whether")
	if writes := d.takeWrites(); slices.ContainsFunc(writes, func(w string) bool { return strings.HasSuffix(w, "/1.2.3") }) {
		t.Errorf("set a tag that it cannot read: %q", writes)
	}

	// This registry denies reads of a repository until it has a manifest.
	exists := map[string]bool{}
	d.inject(func(w http.ResponseWriter, r *http.Request) bool {
		name, _, isManifest := strings.Cut(r.URL.Path, "/manifests/")
		exists[name] = exists[name] || r.Method == http.MethodPut
		return isManifest && !exists[name] && failing("GET", "", http.StatusForbidden, "DENIED")(w, r)
	})
	d.mustPublish(t, r)
	d.checkPublished(t, r)
}

func TestPublishRefusesWrongArguments(t *testing.T) {
	t.Parallel()
	d := newDestination(t)
	r := d.smallRelease(t, "v1.2.3")
	good := d.arguments(r)
	with := func(option, value string) []string { return append(slices.Clone(good), option, value) }
	refused := func(want, token string, args ...string) {
		t.Helper()
		if out, err := d.script(t, r, token, args...); err == nil || !strings.Contains(out, want) {
			t.Errorf("%q: got %v, want %q\n%s", args, err, want, out)
		}
		d.checkNoWrites(t)
	}
	refused("name a tag and a directory", apiToken)
	refused("--api must be", apiToken, good[2:]...)
	refused("--api must be", apiToken, with("--api", strings.Replace(d.server.URL, "https", "http", 1))...)
	refused("--repository must be", apiToken, slices.Delete(slices.Clone(good), 2, 4)...)
	refused("--image must be", apiToken, slices.Delete(slices.Clone(good), 4, 6)...)
	refused("--image must be", apiToken, with("--image", "owner/store")...)
	refused("--image must be", apiToken, with("--image", strings.ToUpper(d.image))...)
	refused("GITHUB_TOKEN is not set", "", good...)
	refused("HTTP 401", "wrong", good...)
	refused("is it pushed?", apiToken, good...)
	d.locked(func() { d.tags[r.tag] = "0123abcd" })
	refused("is the tag of 0123abcd", apiToken, good...)
	refused("is not a version tag", "", "--check", "v1.2.3-beta")
	refused("does not match v1.2.3", "", "--check", "v1.2.4")
	refused("is not at the tag", "", "--check", "v1.2.3-rc1")
	if out, err := d.script(t, r, "", "--check", r.tag); err != nil {
		t.Errorf("--check: %v\n%s", err, out)
	}
}

func TestPublishRefusesWrongFiles(t *testing.T) {
	t.Parallel()
	d := newDestination(t)
	r := d.smallRelease(t, "v1.2.3")
	for change, want := range map[string]string{
		`rm SHA256SUMS`:                      "has no SHA256SUMS",
		`rm *_arm64.deb`:                     "do not match SHA256SUMS",
		`echo >>partstore_1.2.3_arm64.deb`:   "do not match SHA256SUMS",
		`sed -i /sources.tar/d SHA256SUMS`:   "missing: partstore-minio_1.2.3_sources.tar",
		`: >key; sha256sum key >>SHA256SUMS`: "unexpected: key",
	} {
		changed := release{r.tag, r.checkout, t.TempDir()}
		run(t, "sh", "-ec", `cd "$1"; cp "$0"/* .; `+change, r.files, changed.files)
		d.mustRefuse(t, changed, want)
	}
	d.mustRefuse(t, d.rebuild(t, r, "PACKAGE_VERSION=v1.2.3-trial"), "does not list the files of release v1.2.3")
	d.mustRefuse(t, d.rebuild(t, r, "IMAGE_REPOSITORY="), "the chart's default image is partstore")

	run(t, "touch", r.checkout+"/uncommitted")
	dirty := d.rebuild(t, r)
	d.mustRefuse(t, r, "uncommitted changes")
	run(t, "rm", r.checkout+"/uncommitted")
	d.mustRefuse(t, dirty, "is a trial build")

	retag := func(change string) {
		t.Helper()
		run(t, "sh", "-ec", `cd "$0"; `+change+`; git -c user.name=test -c user.email=test@example.com commit -am test; git tag -f "$1"`,
			r.checkout, r.tag)
	}
	retag("echo >>LICENSE")
	d.mustRefuse(t, r, "is a trial build")
	retag("echo >CHANGELOG.md")
	d.mustRefuse(t, r, "has no section for v1.2.3")
}
