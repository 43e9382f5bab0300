package deploy

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

const applicationSecret = "secret-of-the-application"

// createSecrets returns a directory with a subdirectory for each Secret. The guide's commands create "partstore".
func createSecrets(t *testing.T) string {
	need(t, "openssl", "version")
	dir := t.TempDir()
	run(t, "env", "-C", dir, "bash", "-ec", commands(t, "guides/kubernetes.md#deploy-the-cluster")+`
		mv secrets partstore
		mkdir application certificate
		printf operator >application/rootUser
		printf `+applicationSecret+` >application/rootPassword
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -keyout certificate/tls.key -out certificate/tls.crt \
			-subj /CN=s3.example.com -addext subjectAltName=DNS:s3.example.com
		chmod -R a+rX .`)
	return dir
}

func TestPartdAcceptsTheSettingsOfAPod(t *testing.T) {
	secrets := createSecrets(t)
	command, here := []string{"env", "-i"}, strings.NewReplacer("=/secrets", "="+secrets+"/partstore", "=/data", "="+t.TempDir())
	for name, value := range readManifests(t, manifestFile).environment(t, 0, "127.0.0.1", secrets) {
		command = append(command, here.Replace(name+"="+value))
	}
	run(t, append(command, filepath.Join(unpacked(t), "bin/partd"), "config", "check")...)
}

func curl(args ...string) []string {
	return append([]string{"curl", "--silent", "--show-error", "--fail-with-body", "--noproxy", "*", "--max-time", "20"}, args...)
}

// signIn is a command that fails unless the console accepts the key.
func signIn(console, keyID, secret string) []string {
	return curl("--json", fmt.Sprintf(`{"access_key": %q, "secret_key": %q}`, keyID, secret), console+"/api/session")
}

// request is a command that sends a request for s3.example.com to a port of a pod.
func (k *kubelet) request(pod int, scheme, port, path string, args ...string) []string {
	return curl(append(args, "--cacert", k.secrets+"/certificate/tls.crt", "--connect-to", "::"+k.address(pod, port), scheme+"://s3.example.com"+path)...)
}

// awaitS3 repeats a signed request until it succeeds. The key is ID:SECRET.
func (k *kubelet) awaitS3(pod int, key, path string, args ...string) string {
	k.t.Helper()
	scheme := "http"
	if protocol := k.clients.Spec.Ports[0].AppProtocol; protocol != nil {
		scheme = *protocol
	}
	args = append(args, "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", key, "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD")
	return await(k.t, k.request(pod, scheme, "s3", path, args...)...)
}

// store uploads an encrypted, erasure-coded object, and returns a check that every pod serves it.
func (k *kubelet) store(key, path string) (check func()) {
	content := strings.Repeat("kept", 20_000)
	k.awaitS3(0, key, path, "-X", "PUT", "--data", content, "-H", "x-amz-server-side-encryption: AES256")
	return func() {
		for i := range k.pods {
			if got := k.awaitS3(i, key, path); got != content {
				k.t.Errorf("pod %d returned other content for %s: %.40q", i, path, got)
			}
		}
	}
}

func (k *kubelet) checkStatus(scheme string) {
	k.t.Helper()
	if status := await(k.t, "docker", "exec", k.pods[0].container, "partctl", "status"); !strings.Contains(status, scheme) || !strings.Contains(status, version[1:]) {
		k.t.Errorf("want %s and %s in the status:\n%s", scheme, version, status)
	}
}

// previousImage builds the image of release 0.7.
func previousImage(t *testing.T) string {
	const commit = "c41db7a0"
	tag := strings.Replace(version, "test", "previous", 1)
	need(t, "git", "cat-file", "-e", commit)
	dir := t.TempDir()
	run(t, "sh", "-c", `git -C "$0" archive "$1" | tar -xC "$2"`, root, commit, dir)
	run(t, "env", "PACKAGE_VERSION="+tag, "SOURCE_DATE_EPOCH=1700000000", dir+"/scripts/package", "-o", dir, runtime.GOARCH)
	run(t, "docker", "load", "--input", fmt.Sprintf("%s/partstore_%s_%s.image.tar.gz", dir, tag[1:], runtime.GOARCH))
	t.Cleanup(func() { run(t, "docker", "rmi", "partstore:"+tag) })
	return "partstore:" + tag
}

func imageValues(image string) string {
	repository, tag, _ := strings.Cut(image, ":")
	return fmt.Sprintf("image: {repository: %q, tag: %q}", repository, tag)
}

func TestThePodsKeepTheirDataThroughAnUpgrade(t *testing.T) {
	current := loaded(t)
	previous := previousImage(t)
	for name, upgrade := range map[string]func(t *testing.T, from, to string){
		"one node":          upgradeOneNode,
		"three nodes":       upgradeThreeNodes,
		"released manifest": upgradeReleasedManifest,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			upgrade(t, previous, current)
		})
	}
}

func upgradeOneNode(t *testing.T, from, to string) {
	const key = "operator:" + applicationSecret
	const values = "{existingSecret: partstore, root: {existingSecret: application}, persistence: {drives: 3}, provisioning: {buckets: {media: {}}}}"
	k := newKubelet(t)
	k.apply(rendered(t, values, imageValues(from)))
	check := k.store(key, "/media/k")
	k.apply(rendered(t, values, imageValues(to)))
	check()
	k.checkStatus("2+1")
	await(t, signIn("http://"+k.address(0, "console"), "operator", applicationSecret)...)

	// A change to the provisioning document alone restarts the pod.
	k.apply(rendered(t, values, imageValues(to), "provisioning: {buckets: {added: {}}}"))
	k.awaitS3(0, key, "/added")

	// Pods join, whether kubectl scale or Helm adds them.
	*k.nodes.Spec.Replicas = 2
	k.apply(k.manifests)
	check()
	k.apply(rendered(t, values, imageValues(to), "replicas: 3"))
	check()
}

func upgradeThreeNodes(t *testing.T, from, to string) {
	k, values := newKubelet(t), fileText(t, allFeatures)
	k.apply(rendered(t, values, imageValues(from)))
	check := k.store("web:"+applicationSecret, "/media/k")
	k.apply(rendered(t, values, imageValues(to)))
	check()

	// After an uninstall, the pods find their claims, and each other at new addresses.
	k.deleteAll()
	k.apply(k.manifests)
	check()
	k.checkStatus("2+1")

	scrape := k.monitor.Spec.Endpoints[0]
	token := scrape.Authorization.Credentials
	bearer := "Authorization: Bearer " + fileText(t, filepath.Join(k.secrets, token.Name, token.Key))
	if got := await(t, k.request(1, scrape.Scheme, scrape.Port, scrape.Path, "-H", bearer)...); !strings.Contains(got, "partstore_build_info") {
		t.Errorf("metrics:\n%s", got)
	}
}

func upgradeReleasedManifest(t *testing.T, from, to string) {
	k := newKubelet(t)
	apply := func(file, image string) {
		m := readManifests(t, file)
		m.pod().Containers[0].Image = image
		k.apply(m)
	}
	apply(releasedManifest, from)
	await(t, "sh", "-c", `echo 'buckets: {media: {}}' | docker exec -i "$0" partctl apply -f -`, k.pods[0].container)
	check := k.store("root:"+fileText(t, k.secrets+"/partstore/secret_access_key"), "/media/k")
	apply(manifestFile, to)
	check()
	k.checkStatus("4+2")
}
