package kubernetes

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/test/manual"
)

// patience limits every command and every wait.
const patience = 8 * time.Minute

// operator is a reader of the guide, with a working directory and a namespace.
type operator struct {
	t              *testing.T
	dir, namespace string
	values         map[string]any
	words          map[string]string // for the guide's placeholders
}

func newOperator(t *testing.T) *operator {
	t.Helper()
	o := &operator{t: t, dir: t.TempDir(), namespace: "partstore-test-" + strings.ToLower(rand.Text()[:8]), words: map[string]string{}}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(o.try("kubectl -n storage get pods,pvc -o wide; kubectl -n storage exec partstore-0 -- partctl health"))
		}
		o.run("kubectl delete namespace storage --ignore-not-found --wait=false")
	})
	o.useChart("")
	example := manual.Read(t, "guides/kubernetes.md#deploy-the-cluster", 2).Blocks[0].Text
	o.set(example)
	// Only the size, the place and the pace differ from the guide's values.
	o.set(fmt.Sprintf(`{image: {repository: %q}, persistence: {size: 2Gi, storageClass: %q}, resources: null, minReadySeconds: 3,
affinity: {nodeAffinity: %s}}`, *image, *storageClass, onMachines("In")))
	return o
}

// onMachines is a node affinity for the given machines, or for all others with "NotIn".
func onMachines(operator string) string {
	return fmt.Sprintf("{requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: "+
		"[{key: kubernetes.io/hostname, operator: %s, values: [%s]}]}]}}", operator, *machineList)
}

// useChart puts the chart of a commit where the guide expects it, or that of the working tree for "".
func (o *operator) useChart(commit string) {
	source, err := filepath.Abs(root)
	must(o.t, err)
	if o.run("rm -rf deploy"); commit == "" {
		o.run(fmt.Sprintf("cp -r %q/deploy .", source))
		return
	}
	o.run(fmt.Sprintf("git -C %q archive %s deploy | tar -x", source, commit))
}

// set replaces top-level entries of values.yaml.
func (o *operator) set(values string) {
	o.t.Helper()
	changed := map[string]any{}
	must(o.t, yaml.Unmarshal([]byte(values), changed))
	if o.values == nil {
		o.values = map[string]any{}
	}
	maps.Copy(o.values, changed)
	text, err := yaml.Marshal(o.values)
	must(o.t, err)
	must(o.t, os.WriteFile(filepath.Join(o.dir, "values.yaml"), text, 0o600))
}

// try runs a script in which the namespace is "storage", as in the guide.
func (o *operator) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	script = strings.NewReplacer("-n storage", "-n "+o.namespace, "namespace storage", "namespace "+o.namespace).Replace(script)
	cmd := exec.CommandContext(ctx, "bash", "-ec", script)
	cmd.Dir, cmd.WaitDelay = o.dir, time.Second
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (o *operator) run(script string) string {
	o.t.Helper()
	out, err := o.try(script)
	if err != nil {
		o.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// follow runs the given steps of a section, or all of them.
func (o *operator) follow(ref string, steps ...int) string {
	o.t.Helper()
	out, err := manual.Read(o.t, ref, steps...).Follow(o.words, func(script string) (string, error) {
		return o.try(strings.ReplaceAll(script, "partstore-6", "partstore-3")) // the last pod
	})
	o.t.Logf("%s %s %v:\n%s", time.Now().Format(time.TimeOnly), ref, steps, out)
	must(o.t, err)
	return out
}

// await repeats a script until it prints the text, whatever its exit status.
func (o *operator) await(script, text string) string {
	o.t.Helper()
	for end := time.Now().Add(patience / 2); ; time.Sleep(2 * time.Second) {
		out, err := o.try(script)
		if strings.Contains(out, text) {
			return out
		}
		if time.Now().After(end) {
			o.t.Fatalf("%s does not print %q: %v\n%s", script, text, err, out)
		}
	}
}

func (o *operator) expect(out, text string) {
	o.t.Helper()
	if !strings.Contains(out, text) {
		o.t.Fatalf("want %q in:\n%s", text, out)
	}
}

const (
	partctl = "kubectl -n storage exec partstore-0 -- partctl "
	upgrade = "helm upgrade --install partstore deploy/helm/partstore -n storage -f values.yaml"
)

// awaitOK is the guide's final check.
func (o *operator) awaitOK() {
	o.t.Helper()
	o.await(partctl+"wait --for clean --timeout 1m", "The cluster is clean")
	o.await(partctl+"health --strict && echo passed", "passed")
}

func (o *operator) pod(name, field string) string {
	o.t.Helper()
	return o.run(fmt.Sprintf("kubectl -n storage get pod %s -o jsonpath='{%s}'", name, field))
}

// lives changes whenever one of the first three pods restarts.
func (o *operator) lives() string {
	o.t.Helper()
	return o.pod("partstore-0 partstore-1 partstore-2", ".items[*].status.containerStatuses[0].containerID")
}

func (o *operator) install() {
	o.t.Helper()
	o.follow("guides/kubernetes.md#deploy-the-cluster", 1, 3)
	o.awaitOK()
	o.follow("guides/kubernetes.md#deploy-the-cluster", 4)
}
