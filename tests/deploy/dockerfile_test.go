package deploy

import (
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// serveSources returns a Git URL with the files of this checkout, including uncommitted changes.
func serveSources(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	run(t, "bash", "-ec", `git init --quiet --bare --initial-branch main "$1"; cd "$0"; export GIT_DIR=$1 GIT_WORK_TREE=.
		git add --all; git -c user.name=test -c user.email=test@example.com commit --quiet --message sources`, root, dir+"/partstore.git")
	server := httptest.NewServer(&cgi.Handler{
		Path: run(t, "git", "--exec-path") + "/git-http-backend",
		Env:  []string{"GIT_PROJECT_ROOT=" + dir, "GIT_HTTP_EXPORT_ALL=1"},
	})
	t.Cleanup(server.Close)
	return server.URL + "/partstore.git"
}

// withoutGo returns a prefix for commands that find only Docker, Compose, and Git with the tools that it needs.
func withoutGo(t *testing.T) []string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"docker", "docker-compose", "git", "basename", "grep", "sed", "uname"} {
		if path, err := exec.LookPath(name); err == nil {
			must(t, os.Symlink(path, filepath.Join(dir, name)))
		}
	}
	return []string{"env", "PATH=" + dir}
}

// describeImage returns the settings and the files of an image, one per line.
func describeImage(t *testing.T, image string) []string {
	t.Helper()
	container := run(t, "docker", "create", image)
	defer run(t, "docker", "rm", "--volumes", container)
	const settings = "{{with .Config}}{{.User}} {{.Env}} {{.Entrypoint}} {{.Cmd}} {{.Labels}} {{.Volumes}} {{or .WorkingDir \"/\"}} {{.ExposedPorts}} {{json (index . \"Healthcheck\")}}{{end}}"
	files := run(t, "bash", "-o", "pipefail", "-c", `docker export "$0" | tar -tv --numeric-owner | awk '{ $4 = $5 = ""; print }'`, container)
	return append(strings.Split(files, "\n"), run(t, "docker", "inspect", "--format", settings, image))
}

func checkSameImage(t *testing.T, released, built string) {
	t.Helper()
	descriptions := map[string][]string{released: describeImage(t, released), built: describeImage(t, built)}
	for image, other := range map[string]string{released: built, built: released} {
		for _, line := range descriptions[image] {
			if !slices.Contains(descriptions[other], line) {
				t.Errorf("only %s has %s", image, line)
			}
		}
	}
}

// releasedMinIOImage builds the image as scripts/release does.
func releasedMinIOImage(t *testing.T) string {
	t.Helper()
	run(t, "bash", "-euo", "pipefail", "-c", `source "$0/scripts/lib-package"; source "$0/scripts/lib-minio-image"
		work=$1 version=$2 SOURCE_DATE_EPOCH=1700000000
		mkdir "$work/programs"; tar -xOf "$4" layer.tar | tar -xC "$work/programs"
		make_minio_image "$work/image" "$3" "$version-minio" "$work/programs"
		save_image "$work/image" | docker load`, root, t.TempDir(), version, runtime.GOARCH, packaged(t, ".image.tar.gz"))
	image := "partstore:" + version + "-minio"
	t.Cleanup(func() { run(t, "docker", "rmi", image) })
	return image
}

func TestDockerIsEnough(t *testing.T) {
	soakTier(t)
	need(t, "docker", "info")
	need(t, "apt-get", "--version")
	name := "partstore-" + strings.TrimPrefix(version, "v0.0.0-")
	t.Cleanup(func() {
		run(t, "bash", "-c", `docker images --format '{{.Repository}}:{{.Tag}}' "$0" | xargs -r docker rmi`, name)
		run(t, "docker", "image", "prune", "--force", "--filter", "label=partstore.test="+name)
	})
	run(t, "testdata/base-images", root, name)
	url, bare := serveSources(t), append(withoutGo(t), "GO_IMAGE="+name+":go", "DEBIAN_IMAGE="+name+":debian")
	build := func(t *testing.T, args ...string) {
		t.Helper()
		revision, _ := try("git", "rev-parse", "HEAD") // none without Git
		run(t, slices.Concat(bare, []string{
			"docker", "build", "--network", "none", "--build-arg", "GO_IMAGE", "--build-arg", "DEBIAN_IMAGE",
			"--build-arg", "VERSION=" + version, "--build-arg", "REVISION=" + revision,
		}, args, []string{url + "#main"})...)
	}
	serves := func(t *testing.T, args ...string) {
		t.Helper()
		container := run(t, append([]string{"docker", "run", "--detach", "--network", "none"}, args...)...)
		defer run(t, "docker", "rm", "--force", "--volumes", container)
		await(t, "docker", "exec", container, "partctl", "bucket", "create", "photos")
		if got := run(t, "docker", "exec", container, "partd", "version"); !strings.HasPrefix(got, "partd "+version+" ") {
			t.Errorf("the image has %s, want %s", got, version)
		}
	}

	t.Run("the standard image", func(t *testing.T) {
		build(t, "--tag", name+":standard")
		checkSameImage(t, loaded(t), name+":standard")
		serves(t, name+":standard")
	})
	t.Run("the minio image", func(t *testing.T) {
		build(t, "--target", "minio", "--tag", name+":minio")
		checkSameImage(t, releasedMinIOImage(t), name+":minio")
		serves(t, name+":minio", "server", "/data")
	})
	t.Run("Compose in a fresh clone", func(t *testing.T) { composeInAFreshClone(t, url, name, bare) })
}

// The file runs as written, except for the name of the image and the host's ports.
func composeInAFreshClone(t *testing.T, url, name string, bare []string) {
	clone, program := t.TempDir(), []string{"docker", "compose"}
	if _, err := try("docker", "compose", "version"); err != nil {
		need(t, "docker-compose", "version")
		program = []string{"docker-compose"}
	}
	run(t, "git", "clone", "--quiet", url, clone)
	file := filepath.Join(clone, "docker-compose.yml")
	text := regexp.MustCompile(`"127\.0\.0\.1:\$\{.*?\}:`).ReplaceAllString(fileText(t, file), `"127.0.0.1::`)
	must(t, os.WriteFile(file, []byte(strings.ReplaceAll(text, "partstore:local", name+":local")), 0o600))
	compose := func(args ...string) string {
		t.Helper()
		return run(t, slices.Concat(bare, program, []string{"--project-name", name, "--file", file}, args)...)
	}
	t.Cleanup(func() { compose("down", "--volumes") })
	start := func() {
		t.Helper()
		compose("up", "--detach")
		compose("exec", "-T", "node1", "partctl", "wait")
	}
	start()
	secret := fileText(t, clone+"/.secrets/compose/secret_access_key")
	s3 := func(node, path string, args ...string) string {
		t.Helper()
		return run(t, append([]string{
			"curl", "-fsS", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "partstore:" + secret,
			"http://" + compose("port", node, "9000") + path,
		}, args...)...)
	}
	s3("node1", "/photos", "-X", "PUT")
	s3("node1", "/photos/a", "-X", "PUT", "-H", "x-amz-server-side-encryption: AES256", "--data-binary", "hello")
	if got := compose("exec", "-T", "node1", "partd", "version"); !strings.Contains(got, "+devel ") {
		t.Errorf("a build without Git history reports %s", got)
	}
	if got := run(t, "git", "-C", clone, "status", "--porcelain"); got != "M docker-compose.yml" {
		t.Errorf("the start changed the clone:\n%s", got)
	}

	// "make up" runs this script, and must find the same cluster.
	compose("down")
	run(t, clone+"/scripts/make-env")
	start()
	if got := s3("node6", "/photos/a"); got != "hello" {
		t.Errorf("after a restart, the object is %q", got)
	}
}

func TestComposeHasTheBaseImagesOfTheDockerfile(t *testing.T) {
	defaults := regexp.MustCompile(`(?m)^ARG (\w+_IMAGE)=(.+)$`).FindAllStringSubmatch(fileText(t, root+"/Dockerfile"), -1)
	if len(defaults) != 2 {
		t.Fatalf("the base images are %q", defaults)
	}
	for _, d := range defaults {
		if want := "${" + d[1] + ":-" + d[2] + "}"; !strings.Contains(fileText(t, root+"/docker-compose.yml"), want) {
			t.Errorf("docker-compose.yml lacks %s", want)
		}
	}
	language := regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindStringSubmatch(fileText(t, root+"/go.mod"))[1]
	if !strings.HasPrefix(defaults[0][2], "golang:"+language+".") {
		t.Errorf("go.mod needs Go %s, and the Dockerfile has %s", language, defaults[0][2])
	}
}
