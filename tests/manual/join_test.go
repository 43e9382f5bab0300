package manual

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

var joinCommand = regexp.MustCompile(`(?m)^(partd join .*)$`)

// refusesWith runs a script that must fail with a message that contains says.
func (m *machine) refusesWith(script, says string) string {
	m.t.Helper()
	out, err := m.try(script)
	if err == nil || !strings.Contains(out, says) {
		m.t.Fatalf("%s\nshould fail with %q: %v:\n%s", script, says, err, out)
	}
	return out
}

func TestNoRequestFailsWhileTheClusterGrows(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "curl")
	all := cluster(t, 1, 2)
	// curl does not retry. Large objects are erasure coded, and small ones are copied.
	all[0].run(`s3() { curl -sS -o /dev/null -w '%{http_code} %{method} %{url}\n' --aws-sigv4 aws:amz:us-east-1:s3 \
			-u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@"; }
		url=http://127.0.0.1:9000/grow
		s3 -X PUT $url
		head -c 200000 /dev/urandom >0 && echo small >1
		(trap - EXIT; set +e; for ((i = 0; ; i++)); do
			s3 -T $((i % 2)) $url/$i; s3 $url/$((i / 2))
			[ ! -e stop ] || break
		done; touch stopped) >requests 2>&1 &`)
	writeMore := func() {
		count, err := strconv.Atoi(strings.TrimSpace(all[0].run("wc -l <requests")))
		if err != nil {
			t.Fatal(err)
		}
		all[0].until("[ $(wc -l <requests) -gt " + strconv.Itoa(count+50) + " ]")
	}
	all[0].until("[ -s requests ]")
	join := all[0].find(joinCommand, all[0].run("partctl node invite"))
	for _, m := range all[1:] {
		writeMore()
		if out := m.run(join); !strings.Contains(out, "has joined") {
			t.Errorf("join printed:\n%s", out)
		}
		m.run(`systemctl is-active partstore && systemctl is-enabled partstore && partd healthcheck`)
		if out := m.run("find /var/lib/partstore ! -user partstore"); out != "" {
			t.Errorf("the service does not own:\n%s", out)
		}
	}
	all[0].until(`partctl status | grep -E 'voters +node. node. node.' && partctl health | grep '1 drive or 1 node'`)
	writeMore()
	all[0].until("touch stop && [ -e stopped ]")
	if out := all[0].run("grep -v '^200 ' requests || true"); out != "" {
		t.Errorf("failed requests:\n%s", out)
	}
	for _, m := range all {
		m.until("ls /var/lib/partstore/data/backups/*.backup")
	}
}

func TestJoinChangesNothingUnlessItCanSucceed(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	all := cluster(t, 1, 1)
	first, m := all[0], all[1]
	join := first.find(joinCommand, first.run("partctl node invite"))
	refused := func(script, says string) string {
		t.Helper()
		out := m.refusesWith(script, says)
		m.run(`[ -z "$(ls -A /var/lib/partstore/data)" ]; ! systemctl is-active partstore && ! systemctl is-enabled partstore`)
		return out
	}
	refused(join+"x", "invalid join token")
	refused("partd join 10.0.0.1", "partctl node invite")
	refused(strings.Replace(join, "10.0.0.1", "10.0.0.1:1", 1), "refused")
	refused("setpriv --reuid 4711 --regid 4711 --clear-groups "+join, "as root")
	refused("chown root /var/lib/partstore/data && "+join, "cannot write to /var/lib/partstore/data")
	m.run("chown partstore /var/lib/partstore/data")
	refused("partd config set access_key_id other && "+join, "access_key_id differs")
	m.run("partd config unset access_key_id")

	// The service would not see these, and the printed command saves them.
	out := refused("PARTSTORE_ZONE='a b' "+join+" --name second", "Save them first")
	m.run(m.find(regexp.MustCompile(`(partd config set .*)`), out))

	// Older releases print the command with --data-dir.
	m.run(join + " --data-dir /var/lib/partstore/data --name second")
	first.run("partctl node list | grep 'second.*a b'")

	pid := m.run("cat /run/partstore.pid")
	if out := m.run(join); !strings.Contains(out, "second is already a member") || m.run("cat /run/partstore.pid") != pid {
		t.Errorf("a repeated join must not restart the node:\n%s", out)
	}
	m.run("systemctl disable --now partstore && " + join + " && systemctl is-enabled partstore && partd healthcheck")
}

func TestJoinKeepsAClusterThatTheServiceBootstrapped(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	all := cluster(t, 1, 1)
	first, m := all[0], all[1]
	join := first.find(joinCommand, first.run("partctl node invite"))
	m.run("systemctl start partstore && partctl wait --for healthy && partctl user create kept")
	out := m.refusesWith(join, "already belongs to another cluster")
	m.run("partctl user list | grep kept")
	m.run("systemctl stop partstore")
	m.refusesWith("runuser -u partstore -- "+join, "already belongs to another cluster")

	m.run(m.find(regexp.MustCompile(`(systemctl stop .*)`), out))
	m.run(join)
	first.run("partctl node list | grep node2")
}

func TestJoinCanBeRepeatedAfterAFailure(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	all := cluster(t, 1, 2)
	join := all[0].find(joinCommand, all[0].run("partctl node invite"))

	// Another node has the service's ports, and reports that it is ready.
	m := all[1]
	m.mount("/mnt/home", "1g")
	m.run("partd serve --data-dir /mnt/home/data")
	m.refusesWith(join, "the service has stopped")
	m.interrupt()
	m.run(join)

	// The service waits because gossip is blocked, and Ctrl-C leaves it running.
	m = all[2]
	m.run("partd config set name node1 && ip rule add dport 7072 prohibit")
	m.run(join + " >out 2>&1 & echo $! >pid")
	m.until("grep 'waiting:' out")
	m.run("kill -INT $(<pid)")
	m.until("grep 'The service keeps trying' out")
	m.run("ip rule del dport 7072 prohibit")
	m.refusesWith(join, "a different name")
	m.run("partd config unset name && systemctl restart partstore && " + join)
	all[0].run("partctl node list | grep node3")
}

func TestJoinWithoutSystemdRunsAsTheOwnerOfTheData(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	all := cluster(t, 1, 1)
	m := all[1]
	m.run(`PATH=$PROGRAMS ` + all[0].find(joinCommand, all[0].run("partctl node invite")) + " --zone a >out 2>&1 & echo $! >/run/terminal.pid")
	m.until("grep 'partd serve' out")
	m.run("grep 'start it as user partstore' out && grep -x '  partd serve --config /etc/partstore/partstore.yaml --zone a' out")
	m.interrupt()
	m.run("systemctl start partstore && partctl wait --for healthy")
}
