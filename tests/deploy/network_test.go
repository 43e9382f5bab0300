package deploy

import (
	"reflect"
	"testing"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

func portNames(s core.Service) (names []string) {
	for _, p := range s.Spec.Ports {
		names = append(names, p.Name)
	}
	return names
}

func TestOnlyAnInternalServiceHasTheConsoleBesideS3(t *testing.T) {
	m := rendered(t)
	equalYAML(t, portNames(m.clients), "[s3, qingstor, console]")
	equalYAML(t, []string{m.consoleService.Name, m.account.Name, m.network.Name, m.routes[0].Name}, "['', '', '', '']")

	m = rendered(t, "service: {type: LoadBalancer, port: 80, nodePort: 30900}")
	equalYAML(t, portNames(m.clients), "[s3, qingstor]")
	equalYAML(t, m.clients.Spec.Ports[0], "{name: s3, port: 80, nodePort: 30900, targetPort: s3}")
	equalYAML(t, m.consoleService, "{}")

	m = rendered(t, "{service: {type: NodePort}, ingress: {console: {enabled: true, host: c.test}}}")
	equalYAML(t, m.console.Spec.Rules[0].HTTP.Paths[0].Backend.Service.Name, "media-partstore-console")
	equalYAML(t, m.consoleService.Spec.Type, "ClusterIP")
	equalYAML(t, portNames(m.consoleService), "[console]")
}

func TestRoutesLeadToTheirPorts(t *testing.T) {
	m := rendered(t, `
service: {port: 80}
consoleService: {enabled: true, port: 81}
ingress:
  s3: {enabled: true, host: s3.test, virtualHosts: true, parentRefs: [{name: public}]}
  console: {enabled: true, host: c.test, path: /ui, parentRefs: [{name: office}]}`)
	equalYAML(t, m.s3, "{}")
	equalYAML(t, m.routes[0].Spec.Hostnames, "[s3.test, '*.s3.test']")
	equalYAML(t, m.routes[0].Spec.Rules[0].BackendRefs, "[{name: media-partstore, port: 80}]")
	equalYAML(t, m.routes[1].Spec.ParentRefs, "[{name: office}]")
	equalYAML(t, m.routes[1].Spec.Rules[0].Matches, "[{path: {type: PathPrefix, value: /ui}}]")
	equalYAML(t, m.routes[1].Spec.Rules[0].BackendRefs, "[{name: media-partstore-console, port: 81}]")
}

func TestTheNetworkPolicyAdmitsTheChartsOwnPods(t *testing.T) {
	const values = "{networkPolicy: {enabled: true, clients: [{podSelector: {matchLabels: {app: web}}}]}, backup: {existingClaim: nas}}"
	m := rendered(t, values)
	hooks := upgradeTo(t, m, values, "image: {tag: next}")
	admits := func(pod meta.ObjectMeta, port int32) (admitted bool) {
		for _, rule := range m.network.Spec.Ingress {
			open := len(rule.Ports) == 0
			for _, p := range rule.Ports {
				open = open || p.Port.IntVal == port
			}
			for _, peer := range rule.From {
				selector, err := meta.LabelSelectorAsSelector(peer.PodSelector)
				must(t, err)
				admitted = admitted || open && selector.Matches(labels.Set(pod.Labels))
			}
		}
		return admitted
	}
	for want, pods := range map[string][]meta.ObjectMeta{
		"[true, true, true]":    {m.nodes.Spec.Template.ObjectMeta},
		"[false, false, true]":  {{Labels: map[string]string{"app": "web"}}},
		"[false, false, false]": {{}},
		"[false, true, false]": {
			hooks.check.Spec.Template.ObjectMeta, hooks.hold.Spec.Template.ObjectMeta, m.backup.Spec.JobTemplate.Spec.Template.ObjectMeta,
		},
	} {
		for _, pod := range pods {
			equalYAML(t, []bool{admits(pod, 7071), admits(pod, 7073), admits(pod, 9000)}, want)
		}
	}
}

func TestLabelsAndAccountsLeaveImmutableFieldsAlone(t *testing.T) {
	const values = "{commonLabels: {team: a}, serviceAccount: {create: true, annotations: {role: b}}}"
	before := rendered(t)
	m := upgradeTo(t, before, values)
	equalYAML(t, []string{m.nodes.Labels["team"], m.clients.Labels["team"], m.nodes.Spec.Template.Labels["team"]}, "[a, a, a]")
	equalYAML(t, []string{m.account.Name, m.pod().ServiceAccountName}, "[media-partstore, media-partstore]")
	equalYAML(t, m.account.Annotations, "role: b")
	equalYAML(t, m.check.Spec.Template.Spec.ServiceAccountName, "''") // the account does not exist yet
	if m.nodes.Spec.Template = before.nodes.Spec.Template; !reflect.DeepEqual(m.nodes.Spec, before.nodes.Spec) {
		t.Errorf("got %+v, want %+v", m.nodes.Spec, before.nodes.Spec)
	}

	const annotated = "persistence: {annotations: {tier: fast}}"
	equalYAML(t, upgradeTo(t, rendered(t, annotated), annotated).nodes.Spec.VolumeClaimTemplates[0].Annotations, "tier: fast")
	if _, err := renderUpgrade(t, before.nodes, annotated); err == nil {
		t.Error("an upgrade changes the claim templates")
	}
}
