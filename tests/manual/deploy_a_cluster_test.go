package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

const prepareMachines = "guides/deploy-a-cluster.md#prepare-the-machines"

// withNewDataDisks mounts a new file system, which root owns, at the data directory of each machine.
func withNewDataDisks(all []*machine) []*machine {
	for _, m := range all {
		m.mount(dataMount, "4g")
		m.run("mkdir -m 700 " + dataMount + "/lost+found")
	}
	return all
}

func TestStartAServiceAndGrowToThreeNodes(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	all := withNewDataDisks(machines(t, 3))
	all[0].follow(prepareMachines) // the others leave that to the join command
	all[0].follow("guides/install.md#start-the-service")
	all[0].run(`head -c 300000 /dev/urandom >before && aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp before s3://photos/`)

	const grow = "guides/deploy-a-cluster.md#grow-from-one-node-to-three"
	all[0].set("TOKEN", all[0].find(tokenFlag, all[0].follow(grow, 1)))
	for _, m := range all[1:] {
		m.follow(grow, 2)
	}
	all[0].await(grow, 3)

	// The final check promises that even the first node can now fail.
	all[0].run("systemctl kill -s KILL partstore")
	all[0].until("aws --endpoint-url http://10.0.0.2:9000 s3 cp s3://photos/before - | cmp before")
	all[0].until("aws --endpoint-url http://10.0.0.3:9000 s3 cp before s3://photos/after")
}

func TestBootstrapAClusterWithDNSNamesAndAProxy(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	const bootstrap = "guides/deploy-a-cluster.md#bootstrap-a-new-cluster"
	all := withNewDataDisks(machines(t, 3))
	all[0].follow(prepareMachines) // the others leave that to "partd config set"
	all[0].follow(bootstrap, 1)
	secrets := all[0].run("tar -C /etc/partstore -cz secret_access_key cluster_secret sealing_keys | base64 -w0")
	for _, m := range all[1:] {
		m.run("base64 -d <<<" + secrets + " | tar -C /etc/partstore -xz")
	}
	all[1].mount("/mnt/drive2", "4g")
	all[1].run("partd config set store_dirs=/mnt/drive2")
	for _, m := range all {
		m.follow(bootstrap, 3, 4)
	}
	all[2].follow(bootstrap, 5)
	all[1].driveIn("/mnt/drive2")

	all[2].run("echo 10.0.0.3 store.example.com dns-check.store.example.com >>/etc/hosts")
	all[2].follow("guides/deploy-a-cluster.md#set-up-dns-names")
	all[2].run("aws --endpoint-url http://127.0.0.1:9000 s3 mb s3://photos")

	// A policy sees the forwarded address only if the connection comes from the trusted proxy.
	all[2].follow("guides/reverse-proxy.md#trust-the-proxy")
	all[2].run(`aws --endpoint-url http://127.0.0.1:9000 s3api put-bucket-policy --bucket photos --policy '{"Version": "2012-10-17",
		"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::photos",
		"Condition": {"IpAddress": {"aws:SourceIp": "10.0.0.77/32"}}}]}'`)
	all[0].run("ip address add 10.0.0.100/24 dev eth0")
	for from, want := range map[string]string{"10.0.0.100": "ListBucketResult", "10.0.0.1": "AccessDenied"} {
		got := all[0].run("curl -sS --interface " + from + " -H 'X-Forwarded-For: 10.0.0.77' http://10.0.0.3:9000/photos")
		if !strings.Contains(got, want) {
			t.Errorf("a request from %s: want %s, got %s", from, want, got)
		}
	}
}
