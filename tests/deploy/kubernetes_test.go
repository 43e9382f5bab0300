package deploy

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// manifests is the content of deploy/kubernetes/partstore.yaml, in its order.
type manifests struct {
	nodes          apps.StatefulSet
	peers, clients core.Service
	budget         policy.PodDisruptionBudget
}

// decode reads them as the API server does: a field that is unknown, or there twice, is an error.
func decode(text string) (*manifests, error) {
	scheme := runtime.NewScheme()
	if err := errors.Join(apps.AddToScheme(scheme), core.AddToScheme(scheme), policy.AddToScheme(scheme)); err != nil {
		return nil, err
	}
	strict := json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme, scheme, json.SerializerOptions{Yaml: true, Strict: true})
	m, documents := new(manifests), strings.Split(text, "\n---\n")
	objects := []runtime.Object{&m.nodes, &m.peers, &m.clients, &m.budget}
	if len(documents) != len(objects) {
		return nil, fmt.Errorf("%d documents, want %d", len(documents), len(objects))
	}
	for i, want := range objects {
		if got, _, err := strict.Decode([]byte(documents[i]), nil, want); err != nil || got != want {
			return nil, errors.Join(fmt.Errorf("document %d is no %T", i+1, want), err)
		}
	}
	return m, nil
}

func readManifests(t *testing.T) (m *manifests, text string) {
	t.Helper()
	content, err := os.ReadFile(root + "/deploy/kubernetes/partstore.yaml")
	must(t, err)
	m, err = decode(string(content))
	must(t, err)
	return m, string(content)
}

func (m *manifests) pod() core.PodSpec     { return m.nodes.Spec.Template.Spec }
func (m *manifests) partd() core.Container { return m.pod().Containers[0] }

// port is the number of a named port of the container; 0 if it has none of that name.
func (m *manifests) port(name intstr.IntOrString) int32 {
	ports := m.partd().Ports
	if i := slices.IndexFunc(ports, func(p core.ContainerPort) bool { return p.Name == name.StrVal }); i >= 0 {
		return ports[i].ContainerPort
	}
	return 0
}

func TestAMistakeInTheManifestsIsFound(t *testing.T) {
	_, text := readManifests(t)
	for right, wrong := range map[string]string{"clusterIP:": "clusterIp:", `value: "6"`: "value: 6", "policy/v1": "policy/v2"} {
		if _, err := decode(strings.Replace(text, right, wrong, 1)); err == nil {
			t.Errorf("%q is accepted in place of %q", wrong, right)
		}
	}
}

func TestTheManifestsFitEachOther(t *testing.T) {
	m, _ := readManifests(t)
	set := m.nodes.Spec
	apart := m.pod().Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0].LabelSelector
	for _, selector := range []labels.Set{set.Selector.MatchLabels, apart.MatchLabels, m.peers.Spec.Selector, m.clients.Spec.Selector, m.budget.Spec.Selector.MatchLabels} {
		if !labels.Equals(selector, set.Template.Labels) {
			t.Errorf("%v does not select the pods", selector)
		}
	}
	for _, p := range append(m.peers.Spec.Ports, m.clients.Spec.Ports...) {
		if m.port(p.TargetPort) != p.Port {
			t.Errorf("port %d of a service leads to %d", p.Port, m.port(p.TargetPort))
		}
	}
	// These are what TestThePodsFormACluster takes for granted.
	for what, holds := range map[string]bool{
		"the name of the peers leads to all pods": set.ServiceName == m.peers.Name && m.peers.Spec.ClusterIP == core.ClusterIPNone && m.peers.Spec.PublishNotReadyAddresses,
		"pods start together":                     set.PodManagementPolicy == apps.ParallelPodManagement,
		"pods get no variables of services":       m.pod().EnableServiceLinks != nil && !*m.pod().EnableServiceLinks,
	} {
		if !holds {
			t.Errorf("not true: %s", what)
		}
	}
}
