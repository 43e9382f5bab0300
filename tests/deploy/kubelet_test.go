package deploy

import (
	"fmt"
	mathrand "math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func (m *manifests) podName(index int) string { return fmt.Sprintf("%s-%d", m.nodes.Name, index) }

// environment returns the variables of one pod. The directory secrets has a subdirectory for each Secret.
func (m *manifests) environment(t *testing.T, index int, ip, secrets string) map[string]string {
	fields := map[string]string{
		"metadata.name":      m.podName(index),
		"status.podIP":       ip,
		"metadata.namespace": m.nodes.Namespace,
		"metadata.labels['apps.kubernetes.io/pod-index']": fmt.Sprint(index),
	}
	all, expansions := map[string]string{}, []string{"$$", "$"}
	for _, v := range m.partd().Env {
		switch from := v.ValueFrom; {
		case from == nil:
			all[v.Name] = strings.NewReplacer(expansions...).Replace(v.Value)
		case from.ConfigMapKeyRef != nil && from.ConfigMapKeyRef.Name == m.bootstrap.Name:
			all[v.Name] = m.bootstrap.Data[from.ConfigMapKeyRef.Key]
		case from.SecretKeyRef != nil:
			all[v.Name] = fileText(t, filepath.Join(secrets, from.SecretKeyRef.Name, from.SecretKeyRef.Key))
		default:
			all[v.Name] = fields[from.FieldRef.FieldPath]
		}
		expansions = append(expansions, "$("+v.Name+")", all[v.Name])
	}
	return all
}

// kubelet runs the pods of a StatefulSet as containers in a network of their own.
type kubelet struct {
	*manifests
	t               *testing.T
	secrets, claims string
	network         string
	subnet          string // an address without its last number
	started         int    // Each container gets a new address.
	pods            []runningPod
}

type runningPod struct{ container, ip string }

func newKubelet(t *testing.T) *kubelet {
	k := &kubelet{t: t, secrets: createSecrets(t), claims: t.TempDir()}
	need(t, "chgrp", "65532", k.claims)
	var err error
	for range 10 { // Another test may have the subnet.
		k.subnet = fmt.Sprintf("198.19.%d.", mathrand.IntN(256)) // reserved for tests
		if k.network, err = try("docker", "network", "create", "--internal", "--subnet", k.subnet+"0/24", k.subnet+version); err == nil {
			break
		}
	}
	must(t, err)
	t.Cleanup(func() {
		k.deleteAll()
		run(t, "docker", "network", "rm", k.network)
	})
	return k
}

// apply starts the missing pods. If the pod template has changed, it then replaces the others
// one at a time, from the last to the first.
func (k *kubelet) apply(m *manifests) {
	outdated := len(k.pods)
	if outdated > 0 && reflect.DeepEqual(k.nodes.Spec.Template, m.nodes.Spec.Template) {
		outdated = 0
	}
	k.manifests = m
	for len(k.pods) < int(*m.nodes.Spec.Replicas) {
		k.pods = append(k.pods, k.start(len(k.pods)))
	}
	k.awaitReady()
	for i, pod := range slices.Backward(k.pods[:outdated]) {
		run(k.t, "docker", "stop", "-t", fmt.Sprint(*k.pod().TerminationGracePeriodSeconds), pod.container)
		k.pods[i] = k.start(i)
		run(k.t, "docker", "rm", "--volumes", pod.container)
		k.awaitReady()
	}
}

func (k *kubelet) awaitReady() {
	for i := range k.pods {
		for _, probe := range []*core.Probe{k.partd().LivenessProbe, k.partd().ReadinessProbe} {
			await(k.t, curl("http://"+k.address(i, probe.HTTPGet.Port.StrVal)+probe.HTTPGet.Path)...)
		}
	}
}

func (k *kubelet) address(pod int, port string) string {
	return fmt.Sprintf("%s:%d", k.pods[pod].ip, k.port(intstr.FromString(port)))
}

func (k *kubelet) start(index int) runningPod {
	k.started++
	as, ip := k.pod().SecurityContext, fmt.Sprint(k.subnet, 10+k.started)
	command := []string{
		"docker", "run", "--detach", "--pull", "never", "--no-healthcheck", "--hostname", k.podName(index),
		"--network", k.network, "--ip", ip, "--network-alias", k.peers.Name, "--network-alias", k.podName(index) + "." + k.peers.Name,
		"--user", fmt.Sprintf("%d:%d", *as.RunAsUser, *as.RunAsGroup), "--read-only", "--cap-drop", "ALL", "--security-opt", "no-new-privileges",
	}
	volumes := k.volumes(index)
	for _, v := range k.partd().VolumeMounts {
		command = append(command, "--mount", fmt.Sprintf("type=bind,source=%s,target=%s,readonly=%t", volumes[v.Name], v.MountPath, v.ReadOnly))
	}
	for name, value := range k.environment(k.t, index, ip, k.secrets) {
		command = append(command, "--env", name+"="+value)
	}
	return runningPod{run(k.t, append(append(command, k.partd().Image), k.partd().Args...)...), ip}
}

// volumes returns the directory of each volume of a pod.
func (k *kubelet) volumes(index int) map[string]string {
	dirs := map[string]string{}
	for _, claim := range k.nodes.Spec.VolumeClaimTemplates {
		dir := filepath.Join(k.claims, claim.Name+"-"+k.podName(index))
		run(k.t, "install", "-d", "-m", "2775", "-g", fmt.Sprint(*k.pod().SecurityContext.FSGroup), dir, dir+"/lost+found") // a new drive, after fsGroup
		dirs[claim.Name] = dir
	}
	for _, v := range k.pod().Volumes {
		if v.Secret != nil {
			dirs[v.Name] = filepath.Join(k.secrets, v.Secret.SecretName)
		} else if v.ConfigMap.Name == k.provisioning.Name {
			dirs[v.Name] = k.t.TempDir()
			for name, text := range k.provisioning.Data {
				must(k.t, os.WriteFile(filepath.Join(dirs[v.Name], name), []byte(text), 0o644))
			}
			run(k.t, "chmod", "-R", "a+rX", dirs[v.Name])
		}
	}
	return dirs
}

func (k *kubelet) deleteAll() {
	for _, pod := range k.pods {
		if k.t.Failed() {
			k.t.Log(try("sh", "-c", `docker logs --tail 20 "$0" 2>&1`, pod.container))
		}
		run(k.t, "docker", "rm", "--force", "--volumes", pod.container)
	}
	k.pods = nil
}
