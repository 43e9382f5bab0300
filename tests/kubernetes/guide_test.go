package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestTheGuide(t *testing.T) {
	testtier.Slow(t)
	needCluster(t)
	t.Run("releases", func(t *testing.T) {
		t.Run("install", correctAnInstall)
		t.Run("upgrade", upgradeAndRollBack)
		t.Run("secrets", changeEachSecret)
		t.Run("scale", scaleAndRestore)
		t.Run("grow", growAndLoseTheFirstPod)
	})
	t.Run("machines", loseMachinesAndVolumes) // last, because it disturbs every pod of a machine, and then ends one
}

func correctAnInstall(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	o.follow("guides/kubernetes.md#deploy-the-cluster", 1)
	o.set(fmt.Sprintf("image: {repository: %q, tag: mistyped, pullPolicy: Never}", *image))
	o.run("kubectl create namespace storage; kubectl -n storage create secret generic partstore --from-file secrets; " + upgrade)
	o.await("kubectl -n storage get pod partstore-0", "ErrImage")
	o.expect(o.follow("guides/kubernetes.md#correct-an-install-that-does-not-start", 1), "mistyped")

	o.set(fmt.Sprintf("{image: {repository: %q}, settings: {log_level: loud}}", *image))
	o.expect(o.follow("guides/kubernetes.md#correct-an-install-that-does-not-start", 2), "delete pod -l")
	o.await("kubectl -n storage logs partstore-0", "log_level")

	o.set("settings: {}")
	o.follow("guides/kubernetes.md#correct-an-install-that-does-not-start", 2)
	o.awaitOK()
	o.startClient()
	o.underLoad(func() {})
}

func upgradeAndRollBack(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	o.useChart(lastCommit)
	o.follow("guides/kubernetes.md#deploy-the-cluster", 1, 3)
	o.await(partctl+"wait --for clean", "The cluster is clean")
	o.startClient()
	o.useChart("")
	o.underLoad(func() {
		o.expect(o.follow("guides/kubernetes.md#upgrade", 1), "partctl upgrade --release")
		o.await(partctl+"health", "upgrade_held")
		o.run(partctl + "wait --for healthy")
		o.await("kubectl -n storage logs partstore-0", "/data/backups/before-upgrade-")

		o.follow("guides/kubernetes.md#roll-back")
		o.expect(o.run(partctl+"version"), lastRelease)

		o.follow("guides/kubernetes.md#upgrade")
		o.expect(o.run(partctl+"version"), release)
	})
}

func changeEachSecret(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	o.install()
	o.startClient()
	change := func(name string) {
		o.words["NAME"] = name
		o.follow("guides/kubernetes.md#change-a-secret", 1, 2)
	}
	o.underLoad(func() {
		change("secret_access_key")
		o.follow("guides/kubernetes.md#check-before-each-restart") // like an eviction, it restarts one pod
		o.expect(o.await(partctl+"health", "settings_differ"), "secret_access_key")

		change("admin_token")
		o.run("cp secrets/sealing_keys old; head -c 32 /dev/urandom | base64 >new")
		for _, keys := range []string{"$(cat old),$(cat new)", "$(cat new),$(cat old)"} {
			o.run("printf %s " + keys + " >secrets/sealing_keys")
			o.follow("guides/kubernetes.md#change-a-secret", 2)
			o.follow("guides/kubernetes.md#restart-the-pods")
		}
		o.run(partctl + "key re-encrypt; cp new secrets/sealing_keys") // the next restart drops the old key
		o.expect(o.run("kubectl -n storage exec partstore-0 -- partd config keys"), o.run("cat secrets/secret_access_key"))
		o.run(`kubectl -n storage exec -i partstore-0 -- partctl --token-file /dev/stdin key list <secrets/admin_token`)
	})
	o.withDowntime(func() {
		change("cluster_secret")
		o.follow("guides/kubernetes.md#check-before-each-restart")
		o.await(partctl+"health", "cluster_secret")
		o.await("kubectl -n storage exec partstore-2 -- partctl health", "cluster_secret")
		o.follow("guides/kubernetes.md#restart-all-pods-at-once")
	})
}

func scaleAndRestore(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	o.set("backup: {existingClaim: backups}")
	o.install()
	o.startClient()
	lives := o.lives()
	o.underLoad(func() {
		o.set("{replicas: 4, bootstrap: false}")
		o.follow("guides/kubernetes.md#add-nodes")
		o.awaitOK()

		o.set("replicas: 3")
		if out, err := o.try(upgrade); err == nil {
			t.Fatalf("Helm has deleted a node with data:\n%s", out)
		}
		o.expect(o.follow("guides/kubernetes.md#if-helm-refuses-an-upgrade", 1), "still needed")
		o.follow("guides/kubernetes.md#remove-a-node")
	})
	if o.lives() != lives {
		t.Error("scaling has restarted a pod")
	}

	o.run(fmt.Sprintf(`kubectl -n storage apply -f - <<END
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: backups},
 spec: {accessModes: [ReadWriteOnce], storageClassName: %q, resources: {requests: {storage: 2Gi}}}}
END
kubectl -n storage create job backup --from cronjob/partstore-backup
kubectl -n storage wait job/backup --for condition=Complete --timeout 5m
helm uninstall partstore -n storage --wait
kubectl -n storage delete secret/partstore pvc/data-partstore-{0,1,2}
mv secrets lost-secrets`, *storageClass))
	o.run(fmt.Sprintf(`cp -r deploy/kubernetes/restore .
sed -i -e 's|registry.example.com/partstore|%s|; s|Name: local|Name: %s|; s|100Gi|2Gi|' restore/*.yaml
sed -i -e 's|^      restartPolicy: Never|&\n      affinity: {nodeAffinity: %s}|' restore/metadata.yaml`,
		*image, *storageClass, onMachines("In")))
	o.follow("guides/kubernetes.md#restore-a-backup")
	o.run(partctl + "registry release")
	o.verify()
}

// The first pod still expects to bootstrap alone, and loses both its volumes.
func growAndLoseTheFirstPod(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	o.set(fmt.Sprintf("{replicas: 1, persistence: {size: 2Gi, drives: 2, storageClass: %q}, settings: {scheme: 1+1}}", *storageClass))
	o.install()
	o.run("kubectl -n storage scale statefulset/partstore --replicas 3; kubectl -n storage rollout status statefulset/partstore")
	o.await(partctl+"node ok-to-stop partstore-0", "Safe to stop")
	o.awaitOK()
	o.startClient()
	o.underLoad(func() {
		o.run("kubectl -n storage delete pvc data-partstore-0 drive1-partstore-0 --wait=false; kubectl -n storage delete pod partstore-0")
		o.await("kubectl -n storage exec partstore-1 -- partctl health", "partstore-0 is running with an empty volume")
		t.Log(o.run("kubectl -n storage exec partstore-0 -- partd replace-drive /data --yes"))
	})
}

func loseMachinesAndVolumes(t *testing.T) {
	o := newOperator(t)
	o.install()
	o.startClient()
	chooseMachine := func() {
		if o.words["MACHINE"] = o.pod("partstore-2", ".spec.nodeName"); !slices.Contains(machines(), o.words["MACHINE"]) {
			t.Fatalf("the pod runs on %q, which was not given", o.words["MACHINE"])
		}
	}
	rebuild := func() {
		advice := o.await(partctl+"health", "partstore-2 is running with an empty volume")
		o.expect(advice, "partd replace-drive /data --yes")
		o.follow("guides/kubernetes.md#replace-a-lost-volume", 2, 3)
	}
	o.underLoad(func() {
		chooseMachine()
		o.follow("guides/kubernetes.md#drain-a-machine")
	})
	o.underLoad(func() {
		o.follow("guides/kubernetes.md#replace-a-lost-volume", 1)
		rebuild()
	})
	o.withDowntime(func() { // the Service sends requests to a dead machine until Kubernetes notices
		chooseMachine()
		o.run(*stopProgram + " " + o.words["MACHINE"])
		if advice := o.await(partctl+"health", "Replace a dead machine"); strings.Contains(advice, "replicas") {
			t.Errorf("health advises more replicas:\n%s", advice)
		}
		o.follow("guides/kubernetes.md#replace-a-dead-machine")
		rebuild()
	})
}
