package deploy

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
)

// installed is a Kubernetes cluster with at most one StatefulSet, for the chart's lookup.
type installed struct {
	dynamic.NamespaceableResourceInterface
	set       apps.StatefulSet
	namespace string
}

func (c installed) GetClientFor(apiVersion, kind string) (dynamic.NamespaceableResourceInterface, bool, error) {
	if apiVersion != "apps/v1" || kind != "StatefulSet" {
		return nil, false, fmt.Errorf("unexpected lookup of %s %s", apiVersion, kind)
	}
	return c, true, nil
}

func (c installed) Namespace(name string) dynamic.ResourceInterface {
	c.namespace = name
	return c
}

func (c installed) Get(_ context.Context, name string, _ meta.GetOptions, _ ...string) (*unstructured.Unstructured, error) {
	if name != c.set.Name || c.namespace != c.set.Namespace {
		return nil, apierrors.NewNotFound(apps.Resource("statefulsets"), name)
	}
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&c.set)
	return &unstructured.Unstructured{Object: object}, err
}

func renderUpgrade(t *testing.T, from apps.StatefulSet, values ...string) (*manifests, error) {
	t.Helper()
	release := common.ReleaseOptions{Name: "media", Namespace: "storage", IsUpgrade: true}
	text, err := renderChart(release, mergeValues(t, values...), installed{set: from})
	if err != nil {
		return nil, err
	}
	return decode(text)
}

// upgradeTo returns the resources of an upgrade from a running release to new values.
func upgradeTo(t *testing.T, from *manifests, values ...string) *manifests {
	t.Helper()
	running := from.nodes
	running.Status.ReadyReplicas = *running.Spec.Replicas
	m, err := renderUpgrade(t, running, values...)
	must(t, err)
	return m
}

// upgradeCheck returns the Job that checks the cluster before such an upgrade.
func upgradeCheck(t *testing.T, from *manifests, values ...string) batch.Job {
	t.Helper()
	return upgradeTo(t, from, values...).check
}

// hookCommands returns the arguments of partctl in both hooks.
func (m *manifests) hookCommands() (all []string) {
	for _, c := range slices.Concat(m.check.Spec.Template.Spec.Containers, m.hold.Spec.Template.Spec.Containers) {
		all = append(all, strings.Join(c.Args, " "))
	}
	return all
}

func TestScalingRestartsNoPod(t *testing.T) {
	equalYAML(t, rendered(t).nodes.Spec.UpdateStrategy, "{type: RollingUpdate, rollingUpdate: {partition: 0}}")
	want := rendered(t).nodes.Spec.Template
	for _, values := range []string{"replicas: 3", "replicas: 6", "{replicas: 3, bootstrap: false}"} {
		if got := rendered(t, values).nodes.Spec.Template; !reflect.DeepEqual(got, want) {
			t.Errorf("%s changes the pod template to %+v", values, got)
		}
	}
}

func TestANewImageHoldsTheVersionAfterTheCheck(t *testing.T) {
	m := upgradeTo(t, rendered(t), "image: {tag: next}")
	equalYAML(t, m.hookCommands(), "[wait --for healthy --timeout 1m, upgrade --hold]")
	equalYAML(t, []string{m.check.Annotations["helm.sh/hook-weight"], m.hold.Annotations["helm.sh/hook-weight"]}, "['0', '1']")
	equalYAML(t, upgradeTo(t, rendered(t), "settings: {access_log: all}").hold, "{}")
	equalYAML(t, upgradeTo(t, rendered(t), "{image: {tag: next}, skipUpgradeChecks: {health: true}}").hookCommands(), "[upgrade --hold]")
	equalYAML(t, upgradeTo(t, rendered(t), "{image: {tag: next}, skipUpgradeChecks: {hold: true}}").hold, "{}")
}

func TestOnlyAnInstallWithoutAReadyPodMayBeUnformed(t *testing.T) {
	for values, want := range map[string]string{
		"replicas: 2":                     "[wait --for healthy --timeout 1m --if-formed, node ok-to-remove media-partstore-2 --if-formed]",
		"{replicas: 3, bootstrap: false}": "[wait --for healthy --timeout 1m]",
		"{replicas: 3, image: {tag: x}}":  "[wait --for healthy --timeout 1m --if-formed, upgrade --hold --if-formed]",
	} {
		m, err := renderUpgrade(t, rendered(t, "replicas: 3").nodes, values)
		must(t, err)
		equalYAML(t, m.hookCommands(), want)
	}
}

func TestArgoCDGetsTheHooksWithoutALookup(t *testing.T) {
	m := rendered(t, "{replicas: 3, argocd: {hooks: true}}")
	equalYAML(t, m.check.Annotations["argocd.argoproj.io/hook"], "PreSync")
	equalYAML(t, m.hold.Annotations["argocd.argoproj.io/sync-wave"], "'1'")
	commands := m.hookCommands()
	if len(commands) != 3 || !strings.HasPrefix(commands[1], "node ok-to-remove media-partstore-3 ") {
		t.Fatalf("the hooks run %q", commands)
	}
	equalYAML(t, commands[2], "upgrade --hold --if-formed --if-other-release")
}

func TestChartChecksBeforeAnUpgrade(t *testing.T) {
	const health, removal = "wait --for healthy --timeout 1m", "node ok-to-remove media-partstore-3 media-partstore-4"
	five := rendered(t, "replicas: 5")
	equalYAML(t, five.check, "{}") // an install has no cluster to check
	for values, want := range map[string][]string{
		"replicas: 5":                            {health},
		"replicas: 6":                            nil,
		"{replicas: 6, podLabels: {a: b}}":       {health},
		"replicas: 3":                            {health, removal},
		"{replicas: 3, skipUpgradeChecks: null}": {health, removal},
		"{replicas: 3, skipUpgradeChecks: {health: true}}":    {removal},
		"{replicas: 3, skipUpgradeChecks: {scaleDown: true}}": {health},
		"{replicas: 5, skipUpgradeChecks: {health: true}}":    nil,
	} {
		var got []string
		job := upgradeCheck(t, five, values)
		for _, c := range job.Spec.Template.Spec.Containers {
			got = append(got, strings.Join(c.Args, " "))
			equalYAML(t, c.SecurityContext, "{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}")
		}
		if !slices.Equal(got, want) || (job.Annotations["helm.sh/hook"] == "pre-upgrade") != (want != nil) {
			t.Errorf("%s: the Job runs %q with %v, want %q", values, got, job.Annotations, want)
		}
		if labels.SelectorFromSet(five.peers.Spec.Selector).Matches(labels.Set(job.Spec.Template.Labels)) {
			t.Errorf("%s: the Services select the Job's pod", values)
		}
	}
}

func TestChartCheckUsesTheSecretsOfTheRunningNodes(t *testing.T) {
	const withTLS = "{replicas: 2, existingSecret: old, tls: {existingSecret: certificate}}"
	pod := upgradeCheck(t, rendered(t, withTLS), "replicas: 1").Spec.Template.Spec
	equalYAML(t, pod.Containers[0].Env[0].Value, "https://media-partstore-0.media-partstore-peers:7073")
	equalYAML(t, []string{pod.Volumes[0].Secret.SecretName, pod.Volumes[1].Secret.SecretName}, "[old, certificate]")

	pod = upgradeCheck(t, rendered(t), withTLS).Spec.Template.Spec
	equalYAML(t, pod.Containers[0].Env[0].Value, "http://media-partstore-0.media-partstore-peers:7073")
	equalYAML(t, pod.Volumes, "[{name: secrets, secret: {secretName: media-partstore, items: [{key: admin_token, path: admin_token}]}}]")
}

// runCheck runs the containers of the Job for an upgrade. To save time, it waits only briefly for health.
func (k *kubelet) runCheck(values ...string) (errs error) {
	pod := upgradeCheck(k.t, k.manifests, values...).Spec.Template.Spec
	for _, c := range pod.Containers {
		command := []string{"docker", "run", "--rm", "--pull", "never", "--no-healthcheck", "--network", k.network, "--read-only", "--entrypoint", c.Command[0]}
		for i, v := range pod.Volumes {
			item := v.Secret.Items[0]
			source, target := filepath.Join(k.secrets, v.Secret.SecretName, item.Key), filepath.Join(c.VolumeMounts[i].MountPath, item.Path)
			command = append(command, "--mount", fmt.Sprintf("type=bind,source=%s,target=%s,readonly", source, target))
		}
		for _, v := range c.Env {
			command = append(command, "--env", v.Name+"="+v.Value)
		}
		command = append(append(command, c.Image), c.Args...)
		if c.Name == "health" {
			command = append(command, "--timeout", "3s")
		}
		_, err := try(command...)
		errs = errors.Join(errs, err)
	}
	return errs
}

func TestTheCheckRefusesAnUnsafeUpgrade(t *testing.T) {
	values := []string{fileText(t, allFeatures), imageValues(loaded(t)), "{replicas: 4, settings: {scheme: 2+1}}"}
	k := newKubelet(t)
	k.apply(rendered(t, values...))
	partctl := func(args ...string) {
		await(t, append([]string{"docker", "exec", k.pods[0].container, "partctl"}, args...)...)
	}
	want := func(change, refusal string) {
		t.Helper()
		if err := k.runCheck(append(values, change)...); (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
			t.Fatalf("%s: got %v, want the refusal %q", change, err, refusal)
		}
	}
	partctl("wait")
	want("replicas: 4", "")
	want("replicas: 3", "are still needed")

	partctl("node", "drain", k.podName(3), "--wait", "2m")
	partctl("node", "decommission", k.podName(3), "--yes")
	partctl("wait")
	want("replicas: 3", "")

	run(t, "docker", "stop", k.pods[1].container)
	want("replicas: 3", "The cluster is not healthy")
	want("{replicas: 3, skipUpgradeChecks: {health: true}}", "")
}
