package deploy

import (
	"fmt"
	mathrand "math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
)

// secret creates the files of the Secret with the guide's commands.
func secret(t *testing.T) (dir, rootSecret string) {
	parent := t.TempDir()
	run(t, "env", "-C", parent, "bash", "-ec", commands(t, "guides/kubernetes.md#deploy-the-cluster"))
	dir = filepath.Join(parent, "secrets")
	run(t, "chmod", "-R", "a+rX", dir)
	return dir, run(t, "cat", filepath.Join(dir, "secret_access_key"))
}

// environment is that of one pod.
func (m *manifests) environment(name, ip string) (all []string) {
	for _, v := range m.partd().Env {
		if v.ValueFrom != nil {
			v.Value = map[string]string{"metadata.name": name, "status.podIP": ip}[v.ValueFrom.FieldRef.FieldPath]
		}
		all = append(all, v.Name+"="+v.Value)
	}
	return all
}

func TestPartdAcceptsTheSettingsOfAPod(t *testing.T) {
	m, _ := readManifests(t)
	secrets, _ := secret(t)
	command, here := []string{"env", "-i"}, strings.NewReplacer("=/secrets", "="+secrets, "=/data", "="+t.TempDir())
	for _, variable := range m.environment("partstore-0", "127.0.0.1") {
		command = append(command, here.Replace(variable))
	}
	run(t, append(command, filepath.Join(unpacked(t), "bin/partd"), "config", "check")...)
}

// kubelet runs the pods of the StatefulSet as containers in a network of their own.
type kubelet struct {
	*manifests
	t                      *testing.T
	image, secrets, claims string
	subnet                 string // an address without its last number
	running                []string
}

func newKubelet(t *testing.T, secrets string) *kubelet {
	m, _ := readManifests(t)
	k := &kubelet{manifests: m, t: t, image: loaded(t), secrets: secrets, claims: t.TempDir()}
	need(t, "chgrp", fmt.Sprint(*m.pod().SecurityContext.FSGroup), k.claims)
	k.subnet = fmt.Sprintf("198.19.%d.", mathrand.IntN(256)) // reserved for tests
	run(t, "docker", "network", "create", "--internal", "--subnet", k.subnet+"0/24", version)
	t.Cleanup(func() {
		k.deleteAll()
		run(t, "docker", "network", "rm", version)
	})
	return k
}

// startAll gives the pods addresses from first on, and waits until their probes succeed.
func (k *kubelet) startAll(first int) {
	for i := range int(*k.nodes.Spec.Replicas) {
		k.start(fmt.Sprintf("%s-%d", k.nodes.Name, i), fmt.Sprint(k.subnet, first+i))
	}
	for i := range k.running {
		for _, probe := range []*core.Probe{k.partd().LivenessProbe, k.partd().ReadinessProbe} {
			await(k.t, curl(fmt.Sprintf("http://%s%d:%d%s", k.subnet, first+i, k.port(probe.HTTPGet.Port), probe.HTTPGet.Path))...)
		}
	}
}

func (k *kubelet) start(name, ip string) {
	as, claim := k.pod().SecurityContext, filepath.Join(k.claims, name)
	run(k.t, "install", "-d", "-m", "2775", "-g", fmt.Sprint(*as.FSGroup), claim, claim+"/lost+found") // a new drive, after fsGroup
	command := []string{
		"docker", "run", "--detach", "--hostname", name, "--network", version, "--ip", ip, "--network-alias", k.peers.Name,
		"--user", fmt.Sprintf("%d:%d", *as.RunAsUser, *as.RunAsGroup), "--read-only", "--cap-drop", "ALL",
	}
	volumes := map[string]string{k.nodes.Spec.VolumeClaimTemplates[0].Name: claim, k.pod().Volumes[0].Name: k.secrets}
	for _, v := range k.partd().VolumeMounts {
		command = append(command, "--mount", fmt.Sprintf("type=bind,source=%s,target=%s,readonly=%t", volumes[v.Name], v.MountPath, v.ReadOnly))
	}
	for _, variable := range k.environment(name, ip) {
		command = append(command, "--env", variable)
	}
	k.running = append(k.running, run(k.t, append(append(command, k.image), k.partd().Args...)...))
}

func (k *kubelet) deleteAll() {
	for _, container := range k.running {
		if k.t.Failed() {
			k.t.Log(try("sh", "-c", `docker logs --tail 20 "$0" 2>&1`, container))
		}
		run(k.t, "docker", "rm", "--force", "--volumes", container)
	}
	k.running = nil
}

func curl(args ...string) []string {
	return append([]string{"curl", "--silent", "--show-error", "--fail-with-body", "--noproxy", "*", "--max-time", "20"}, args...)
}

// signIn is a command that fails unless the console accepts the key.
func signIn(console, keyID, secret string) []string {
	return curl("--json", fmt.Sprintf(`{"access_key": %q, "secret_key": %q}`, keyID, secret), console+"/api/session")
}

// The pods form a cluster, and find each other again when all come back with other addresses.
func TestThePodsFormACluster(t *testing.T) {
	secrets, rootSecret := secret(t)
	k := newKubelet(t, secrets)
	s3 := func(pod int, path string, args ...string) []string {
		url := fmt.Sprintf("http://%s%d:%d%s", k.subnet, pod, k.port(k.clients.Spec.Ports[0].TargetPort), path)
		return curl(append(args, "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "root:"+rootSecret, "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", url)...)
	}
	k.startAll(10)
	// Only the second request counts: a bucket that an earlier try made is refused.
	await(t, slices.Concat(s3(10, "/in-pods", "-X", "PUT"), []string{"--next"}, s3(11, "/in-pods/k", "-X", "PUT", "--data", "kept")[1:])...)
	k.deleteAll()
	k.startAll(20)
	if got := await(t, s3(25, "/in-pods/k")...); got != "kept" {
		t.Errorf("read %q", got)
	}
	await(t, signIn(fmt.Sprintf("http://%s25:%d", k.subnet, k.port(k.clients.Spec.Ports[2].TargetPort)), "root", rootSecret)...)
	if status := await(t, "docker", "exec", k.running[0], "partctl", "status"); !strings.Contains(status, "4+2") || !strings.Contains(status, version) {
		t.Errorf("status:\n%s", status)
	}
}
