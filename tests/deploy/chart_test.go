package deploy

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/v2/lint"
	"helm.sh/helm/v4/pkg/chart/v2/lint/support"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"
)

const allFeatures = "testdata/values.yaml"

// equalYAML checks that got is the value that the YAML text describes.
func equalYAML[T any](t *testing.T, got T, text string) {
	t.Helper()
	var want T
	must(t, yaml.UnmarshalStrict([]byte(text), &want))
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %s", got, text)
	}
}

func TestTheChartAndItsExamplesPassLint(t *testing.T) {
	kubernetes, err := common.ParseKubeVersion("1.30.0")
	must(t, err)
	examples := []string{"", fileText(t, allFeatures)}
	page := fileText(t, root+"/docs/guides/kubernetes.md")
	for _, block := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(page, -1) {
		examples = append(examples, block[1])
	}
	for _, values := range examples {
		rendered(t, values) // Lint ignores the chart's own checks.
		for _, message := range lint.RunAll(chartDir, mergeValues(t, values), "storage", lint.WithKubeVersion(kubernetes)).Messages {
			if message.Severity > support.InfoSev {
				t.Errorf("%v, with:\n%s", message, values)
			}
		}
	}
}

func TestTheChartRefusesBadValues(t *testing.T) {
	for _, c := range []struct{ values, want string }{
		{"replicaCount: 3", "replicaCount"},
		{"replicas: 0", "/replicas"},
		{"persistence: {size: 100GB}", "/persistence/size"},
		{"persistence: {enabled: false}", "enabled"},
		{"image: {tag: 0.40}", "/image/tag"},
		{"{replicas: 3, persistence: {existingClaim: mine}}", "cannot share a volume"},
		{"fullnameOverride: " + strings.Repeat("a", 53), "at most 52"},
		{"ingress: {s3: {enabled: true}}", "set ingress.s3.host"},
		{"ingress: {s3: {host: 'https://example.com'}}", "/ingress/s3/host"},
		{"ingress: {s3: {enabled: true, host: a.test}, console: {enabled: true, host: a.test}}", "must differ"},
		{"ingress: {website: {enabled: true, host: a.test}, console: {enabled: true, host: c.a.test}}", "a domain of their own"},
		{"ingress: {website: {enabled: true, host: a.test, extraHosts: [c.test]}, console: {enabled: true, host: c.test}}", "a domain of their own"},
		{"metrics: {prometheusRule: {enabled: true}}", "needs metrics.serviceMonitor"},
		{"{tls: {existingSecret: a}, metrics: {serviceMonitor: {enabled: true}}}", "serverName"},
		{"podLabels: {app.kubernetes.io/name: other}", "selects the pods"},
		{"commonLabels: {app.kubernetes.io/name: other}", "selects the pods"},
		{"service: {nodePort: 30900}", "needs the type NodePort"},
		{"service: {port: 9001}", "cannot be"},
		{"consoleService: {type: LoadBalancer}", "needs consoleService.enabled"},
		{"serviceAccount: {annotations: {a: b}}", "needs serviceAccount.create"},
		{"{networkPolicy: {enabled: true}, metrics: {serviceMonitor: {enabled: true}}}", "networkPolicy.admin"},
		{"ingress: {s3: {enabled: true, host: a.test, tlsSecret: a, parentRefs: [{name: g}]}}", "remove className and tlsSecret"},
		{"settings: {sealing_keys: abc}", "is a secret"},
		{"settings: {data_dir: /tmp}", "managed by the chart"},
		{"settings: {bootstrap_expect: 1}", "managed by the chart"},
		{"extraEnv: [{name: PARTSTORE_DATA_DIR, value: /tmp}]", "already set"},
	} {
		if _, err := helmTemplate(common.ReleaseOptions{Name: "media"}, mergeValues(t, c.values)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want an error with %q", c.values, err, c.want)
		}
	}
}

func TestChartValuesBecomeSettings(t *testing.T) {
	for _, c := range []struct {
		values        string
		pod           int
		setting, want string
	}{
		{"settings: {max_buckets: 2000000}", 0, "MAX_BUCKETS", "2000000"},
		{"settings: {backup_dir: off}", 0, "BACKUP_DIR", "off"},
		{"settings: {buckets: [one, two]}", 0, "BUCKETS", "one,two"},
		{"settings: {log_format: text}", 0, "LOG_FORMAT", "text"},
		{`settings: {zone: '$(POD_INDEX) $$ "{{ a }}'}`, 0, "ZONE", `$(POD_INDEX) $$ "{{ a }}`},
		{"persistence: {drives: 3}", 0, "STORE_DIRS", "/drive1,/drive2"},
		{"root: {accessKeyId: '007'}", 0, "ACCESS_KEY_ID", "007"},
		{"replicas: 1", 0, "BOOTSTRAP_EXPECT", "1"},
		{"replicas: 3", 1, "BOOTSTRAP_EXPECT", "3"},
		{"bootstrap: false", 0, "BOOTSTRAP_EXPECT", ""},
		{"ingress: {s3: {enabled: true, host: a.test, https: true, parentRefs: [{name: g}]}}", 0, "S3_URL", "https://a.test"},
		{"ingress: {s3: {enabled: true, host: a.test, tlsSecret: a}}", 0, "S3_URL", "https://a.test"},
		{"ingress: {s3: {enabled: true, host: a.test, virtualHosts: true}}", 0, "BASE_DOMAINS", "a.test"},
		{"ingress: {website: {enabled: true, host: a.test}}", 0, "WEBSITE_DOMAINS", "a.test"},
		{"website: {enabled: true}", 0, "WEBSITE_LISTEN", ":9002"},
		{"ingress: {console: {enabled: true, host: a.test}}", 0, "CONSOLE_URL", "http://a.test"},
		{"ingress: {console: {enabled: true, host: a.test, path: /ui/}}", 0, "CONSOLE_URL", "http://a.test/ui"},
	} {
		if got := rendered(t, c.values).environment(t, c.pod, "127.0.0.1", "")["PARTSTORE_"+c.setting]; got != c.want {
			t.Errorf("%s: %s is %q, want %q", c.values, c.setting, got, c.want)
		}
	}
}

func TestChartValuesReachTheResources(t *testing.T) {
	m := rendered(t, `
image: {repository: example.com/store, tag: "1"}
persistence: {existingClaim: mine}
service: {type: NodePort, annotations: {a: b}}
podDisruptionBudget: {enabled: false}
updateStrategy: OnDelete
antiAffinity: none
affinity: {nodeAffinity: {}}
tolerations: [{key: storage}]
podLabels: {team: a}
podAnnotations: {c: d}
podSecurityContext: {runAsUser: null}
extraEnvFrom: [{secretRef: {name: keys}}]
extraVolumes: [{name: backups, emptyDir: {}}]
extraVolumeMounts: [{name: backups, mountPath: /backups}]`)
	equalYAML(t, m.partd().Image, "example.com/store:1")
	equalYAML(t, m.nodes.Spec.VolumeClaimTemplates, "null")
	equalYAML(t, m.pod().Volumes[1:], "[{name: data, persistentVolumeClaim: {claimName: mine}}, {name: backups, emptyDir: {}}]")
	equalYAML(t, m.partd().VolumeMounts[2].MountPath, "/backups")
	equalYAML(t, m.partd().EnvFrom, "[{secretRef: {name: keys}}]")
	equalYAML(t, m.clients.Spec.Type, "NodePort")
	equalYAML(t, m.clients.Annotations, "a: b")
	equalYAML(t, m.budget, "{}")
	equalYAML(t, m.nodes.Spec.UpdateStrategy, "type: OnDelete")
	equalYAML(t, m.pod().Affinity, "nodeAffinity: {}")
	equalYAML(t, m.pod().Tolerations, "[{key: storage}]")
	equalYAML(t, m.pod().SecurityContext.RunAsUser, "null")
	equalYAML(t, m.nodes.Spec.Template.ObjectMeta, "{labels: {team: a, app.kubernetes.io/name: media-partstore}, annotations: {c: d}}")

	m = rendered(t, "{antiAffinity: preferred, persistence: {drives: 2, size: 2Ti, storageClass: local}}")
	equalYAML(t, m.pod().Affinity.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution[0].PodAffinityTerm.TopologyKey, core.LabelHostname)
	equalYAML(t, m.nodes.Spec.VolumeClaimTemplates[1].Spec, "{accessModes: [ReadWriteOnce], storageClassName: local, resources: {requests: {storage: 2Ti}}}")
}

func TestChartPodsMeetTheRestrictedProfile(t *testing.T) {
	m := rendered(t, fileText(t, allFeatures))
	pod := m.pod()
	equalYAML(t, pod.SecurityContext.RunAsNonRoot, "true")
	equalYAML(t, pod.SecurityContext.SeccompProfile, "type: RuntimeDefault")
	for _, c := range append(pod.InitContainers, pod.Containers...) {
		equalYAML(t, c.SecurityContext, "{allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}")
	}
	if pod.HostNetwork || pod.HostPID || pod.HostIPC {
		t.Error("the pod shares a namespace with the host")
	}
	for _, v := range pod.Volumes {
		if v.Secret == nil && v.ConfigMap == nil {
			t.Errorf("volume %s is neither a Secret nor a ConfigMap", v.Name)
		}
	}
}

func TestChartIngressesLeadToTheirPorts(t *testing.T) {
	m := rendered(t, fileText(t, allFeatures))
	var routes []string
	for _, ingress := range []networking.Ingress{m.s3, m.console, m.website} {
		for _, rule := range ingress.Spec.Rules {
			backend := rule.HTTP.Paths[0].Backend.Service
			equalYAML(t, backend.Name, m.clients.Name)
			routes = append(routes, backend.Port.Name+" "+rule.Host)
		}
	}
	equalYAML(t, routes, "[s3 s3.example.com, s3 *.s3.example.com, console console.example.com, website *.sites.example.com, website www.example.org]")
	equalYAML(t, m.s3.Spec.TLS, "[{secretName: public, hosts: [s3.example.com, '*.s3.example.com']}]")
	equalYAML(t, m.s3.Spec.IngressClassName, "edge")
	equalYAML(t, m.s3.Annotations, "size: '0'")
}

func TestChartProvisioningTextIsUnchanged(t *testing.T) {
	const text = "  buckets:\n    007: {versioning: on} # {{ .Release.Name }} \"é\"\n"
	if got := rendered(t, fmt.Sprintf("provisioning: %q", text)).provisioning.Data["provision.yaml"]; got != text {
		t.Errorf("got %q, want %q", got, text)
	}
}

func TestChartAlertsAreTheShippedOnesForOneRelease(t *testing.T) {
	m := rendered(t, fileText(t, allFeatures))
	selector := labels.SelectorFromSet(m.monitor.Spec.Selector.MatchLabels)
	if !selector.Matches(labels.Set(m.peers.Labels)) || selector.Matches(labels.Set(m.clients.Labels)) {
		t.Errorf("%v must select only the headless Service", selector)
	}
	equalYAML(t, []string{m.monitor.Labels["release"], m.alerts.Labels["release"]}, "[prometheus, prometheus]")
	job := fmt.Sprintf("job=%q", m.monitor.Spec.Endpoints[0].Relabelings[0]["replacement"])
	metric := regexp.MustCompile(`\b(up|partstore_\w+)\b`)
	unscope := strings.NewReplacer("up{"+job, `up{job="partstore"`, "{"+job+"}", "", job+",", "")
	for i, name := range []string{"figures.yml", "findings.yml"} {
		for _, rule := range m.alerts.Spec.Groups[i].Rules {
			expr := fmt.Sprint(rule["expr"])
			if strings.Count(expr, "{"+job) != len(metric.FindAllString(expr, -1)) {
				t.Errorf("a metric lacks %s in %s", job, expr)
			}
			rule["expr"] = unscope.Replace(expr)
		}
		equalYAML(t, ruleFile{m.alerts.Spec.Groups[i : i+1]}, fileText(t, root+"/deploy/prometheus/"+name))
	}
}

func TestPodsAreToldTheirNamespaceOnce(t *testing.T) {
	for _, values := range []string{"", "extraEnv: [{name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}]"} {
		env := slices.DeleteFunc(rendered(t, values).partd().Env, func(v core.EnvVar) bool { return v.Name != "POD_NAMESPACE" })
		equalYAML(t, env, "[{name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}]")
	}
}

func TestPrintedCommandsHaveANamespace(t *testing.T) {
	command := regexp.MustCompile(`kubectl (exec|logs|delete p\w+|describe|rollout|port-forward|apply|create secret)\b.*`)
	for _, name := range []string{root + "/docs/guides/kubernetes.md", root + "/docs/guides/settings.md", chartDir + "/templates/NOTES.txt"} {
		for _, found := range command.FindAllString(fileText(t, name), -1) {
			t.Errorf("%s: put -n before the verb: %s", name, found)
		}
	}
}
