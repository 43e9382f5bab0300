package deploy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/json"
	"sigs.k8s.io/yaml"
)

const chartDir = root + "/deploy/helm/partstore"

func fileText(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(name)
	must(t, err)
	return string(content)
}

// mergeValues reads values files as Helm does. Later ones take precedence.
func mergeValues(t *testing.T, files ...string) map[string]any {
	t.Helper()
	values, err := loader.LoadValues(strings.NewReader(strings.Join(files, "\n---\n")))
	must(t, err)
	return values
}

// helmTemplate checks the values against the schema, and renders the chart's resources.
func helmTemplate(release common.ReleaseOptions, values map[string]any) (string, error) {
	return renderChart(release, values, installed{})
}

// renderChart is helmTemplate for a Kubernetes cluster in which the chart can look up resources.
func renderChart(release common.ReleaseOptions, values map[string]any, cluster engine.ClientProvider) (string, error) {
	chart, err := loader.Load(chartDir)
	if err != nil {
		return "", err
	}
	scope, err := util.ToRenderValues(chart, values, release, nil)
	if err != nil {
		return "", err
	}
	files, err := engine.RenderWithClientProvider(chart, scope, cluster)
	var documents []string
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if text := strings.TrimSpace(files[name]); text != "" && path.Ext(name) == ".yaml" {
			documents = append(documents, strings.TrimPrefix(text, "---\n"))
		}
	}
	return strings.Join(documents, "\n---\n") + "\n", err
}

// rendered returns the resources of the release "media" in the namespace "storage".
func rendered(t *testing.T, values ...string) *manifests {
	t.Helper()
	text, err := helmTemplate(common.ReleaseOptions{Name: "media", Namespace: "storage"}, mergeValues(t, values...))
	must(t, err)
	m, err := decode(text)
	must(t, err)
	return m
}

// manifests holds the resources of one release. Those that it lacks are zero.
type manifests struct {
	nodes          apps.StatefulSet
	check, hold    batch.Job
	bootstrap      core.ConfigMap
	consoleService core.Service
	account        core.ServiceAccount
	network        networking.NetworkPolicy
	routes         [2]customResource[routeSpec] // of S3 and the console
	backup, expect batch.CronJob
	peers, clients core.Service
	budget         policy.PodDisruptionBudget
	provisioning   core.ConfigMap
	s3, console    networking.Ingress
	website        networking.Ingress
	monitor        customResource[monitorSpec]
	alerts         customResource[ruleFile]
}

type customResource[Spec any] struct {
	meta.PartialObjectMetadata
	Spec Spec `json:"spec"`
}

type monitorSpec struct {
	Selector  meta.LabelSelector `json:"selector"`
	Endpoints []struct {
		Port          string           `json:"port"`
		Path          string           `json:"path"`
		Interval      string           `json:"interval"`
		Scheme        string           `json:"scheme"`
		TLSConfig     map[string]any   `json:"tlsConfig"`
		Relabelings   []map[string]any `json:"relabelings"`
		Authorization struct {
			Credentials core.SecretKeySelector `json:"credentials"`
		} `json:"authorization"`
	} `json:"endpoints"`
}

type routeSpec struct {
	ParentRefs []map[string]string `json:"parentRefs"`
	Hostnames  []string            `json:"hostnames"`
	Rules      []struct {
		Matches     any `json:"matches"`
		Timeouts    any `json:"timeouts"`
		BackendRefs []struct {
			Name string `json:"name"`
			Port int    `json:"port"`
		} `json:"backendRefs"`
	} `json:"rules"`
}

type ruleFile struct {
	Groups []struct {
		Name  string           `json:"name"`
		Rules []map[string]any `json:"rules"`
	} `json:"groups"`
}

// decode reads resources as the API server does: an unknown or repeated field is an error.
func decode(text string) (*manifests, error) {
	m := new(manifests)
	for document := range strings.SplitSeq(text, "\n---\n") {
		var header meta.PartialObjectMetadata
		data, err := yaml.YAMLToJSONStrict([]byte(document))
		if err := errors.Join(err, yaml.Unmarshal(data, &header)); err != nil {
			return nil, fmt.Errorf("%w in:\n%s", err, document)
		}
		strict, err := json.UnmarshalStrict(data, m.field(header))
		if err := errors.Join(append(strict, err)...); err != nil {
			return nil, fmt.Errorf("%s %s %s: %w", header.APIVersion, header.Kind, header.Name, err)
		}
	}
	return m, nil
}

// field returns a pointer to the field for a resource, or nil.
func (m *manifests) field(header meta.PartialObjectMetadata) any {
	kind := header.APIVersion + " " + header.Kind
	suffix := header.Name[strings.LastIndex(header.Name, "-")+1:]
	fields := map[string]any{
		"apps/v1 StatefulSet":                            &m.nodes,
		"batch/v1 Job check":                             &m.check,
		"batch/v1 Job hold":                              &m.hold,
		"batch/v1 CronJob backup":                        &m.backup,
		"batch/v1 CronJob expect":                        &m.expect,
		"v1 Service":                                     &m.clients,
		"v1 Service peers":                               &m.peers,
		"v1 Service console":                             &m.consoleService,
		"v1 ServiceAccount":                              &m.account,
		"v1 ConfigMap provisioning":                      &m.provisioning,
		"v1 ConfigMap bootstrap":                         &m.bootstrap,
		"policy/v1 PodDisruptionBudget":                  &m.budget,
		"networking.k8s.io/v1 Ingress s3":                &m.s3,
		"networking.k8s.io/v1 Ingress console":           &m.console,
		"networking.k8s.io/v1 Ingress website":           &m.website,
		"networking.k8s.io/v1 NetworkPolicy":             &m.network,
		"gateway.networking.k8s.io/v1 HTTPRoute s3":      &m.routes[0],
		"gateway.networking.k8s.io/v1 HTTPRoute console": &m.routes[1],
		"monitoring.coreos.com/v1 ServiceMonitor":        &m.monitor,
		"monitoring.coreos.com/v1 PrometheusRule":        &m.alerts,
	}
	return cmp.Or(fields[kind+" "+suffix], fields[kind])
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
