package kubernetes

import (
	"fmt"
	"sync"
	"sync/atomic"
)

// clientPod idles on a machine that the tests leave alone. Its volume keeps the ledger.
const clientPod = `kubectl -n storage apply -f - <<END
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  enableServiceLinks: false
  terminationGracePeriodSeconds: 0
  affinity: {nodeAffinity: %s}
  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}, fsGroup: 65532}
  containers:
    - name: client
      image: %s:%s
      command: [/partctl, wait, --timeout=24h]
      envFrom: [{secretRef: {name: client}}]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: ledger, mountPath: /ledger}]
  volumes: [{name: ledger, emptyDir: {}}]
END
kubectl -n storage wait pod/client --for=condition=Ready --timeout=3m`

const (
	partload = "kubectl -n storage exec client -- partload "
	// Encrypted objects also prove that the key-encryption keys are right.
	load = partload + "--endpoint http://partstore:9000 --api s3 --workload upload --parts 1 --part-size 200KiB --encrypt sse-s3 " +
		"--clients 2 --rate 3/s --duration 10s --timeout 20s --ledger /ledger/all"
)

// startClient gives the client its own key, so that it outlasts a change of the root key.
func (o *operator) startClient() {
	o.t.Helper()
	o.run(partctl + "bucket create partload; " + partctl + "key create --bucket partload -o env >client.env")
	o.run("kubectl -n storage create secret generic client --from-env-file client.env")
	o.run(fmt.Sprintf(clientPod, onMachines("NotIn"), *image, release))
}

// underLoad runs a procedure while the client writes, and then checks all writes so far. No operation may fail.
func (o *operator) underLoad(procedure func()) {
	o.t.Helper()
	o.whileRunning(load+" --slo 'failed==0'", procedure)
}

// withDowntime is underLoad for a procedure during which operations may fail, but not return wrong results.
func (o *operator) withDowntime(procedure func()) {
	o.t.Helper()
	o.whileRunning(load+" --retries 60", procedure)
}

func (o *operator) whileRunning(command string, procedure func()) {
	o.t.Helper()
	var done atomic.Bool
	var client sync.WaitGroup
	client.Go(func() {
		for !done.Load() {
			if out, err := o.try(command); err != nil {
				o.t.Errorf("the client: %v\n%s", err, out)
				return
			}
		}
	})
	func() {
		defer client.Wait()
		defer done.Store(true)
		procedure()
		o.awaitOK()
	}()
	o.verify()
}

func (o *operator) verify() {
	o.t.Helper()
	out := o.run(partload + "verify --ledger /ledger/all")
	o.t.Log(out)
	o.expect(out, "No acknowledged write is missing")
}
