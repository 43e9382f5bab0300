package manual

import (
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestConfigCommandsKnowTheService(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := machines(t, 1)[0]
	m.run(`printf 'PARTSTORE_ACCESS_KEY_ID=fromunit\nPARTSTORE_SECRET_ACCESS_KEY=the-secret-of-the-unit\n' >/run/partstore.env`)
	for command, want := range map[string]string{
		"keys":  "AWS_ACCESS_KEY_ID=fromunit",
		"check": "fromunit",
	} {
		if out := m.run("partd config " + command + " 2>&1"); !strings.Contains(out, want) {
			t.Errorf("partd config %s lacks %q:\n%s", command, want, out)
		}
	}
}

func TestConfigSetRefusesWhatWouldStopTheService(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.run(`cp /etc/partstore/partstore.yaml before
		install -m 600 <(echo only-root-can-read-this) /etc/partstore/token
		install -m 644 <(head -c 32 /dev/urandom | base64) /etc/partstore/keys`)
	for setting, want := range map[string]string{
		"s3_listen :443":                        "CAP_NET_BIND_SERVICE",
		"access_log_path /var/log/x.log":        "partd config set access_log_path /var/log/partstore/x.log",
		"admin_token_file /etc/partstore/token": "cannot read",
		"sealing_keys_file /etc/partstore/keys": "none of the current keys",
	} {
		if out, err := m.try("partd config set " + setting); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, want %q in:\n%s", setting, err, want, out)
		}
		m.run("cmp before /etc/partstore/partstore.yaml")
		if out := m.run("partd config set --force " + setting); !strings.Contains(out, want) {
			t.Errorf("%s with --force: want %q in:\n%s", setting, want, out)
		}
		m.run("! cmp before /etc/partstore/partstore.yaml && cp before /etc/partstore/partstore.yaml")
	}

	m.run("echo 'gc_grace: soon' >>/etc/partstore/partstore.yaml")
	if out, err := m.try("partd config set gc_grace=1h sealing_keys_file=/etc/partstore/keys"); err == nil || !strings.Contains(out, "none of the current keys") {
		t.Errorf("an unrelated error in the file let all keys be replaced: %v\n%s", err, out)
	}
	m.run(`cp before /etc/partstore/partstore.yaml
		echo 'sealing_keys: mistyped' >>/etc/partstore/partstore.yaml
		partd config unset sealing_keys`)
	if out := m.run("partd config set scheme auto"); !strings.Contains(out, "partctl scheme set") {
		t.Errorf("no warning that the setting does not change this cluster:\n%s", out)
	}
}

// The unit's environment, which only root can read, names another data directory than the settings file.
func TestOfflineCommandsKnowTheService(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := machines(t, 1)[0]
	m.run(`systemctl start partstore && partctl wait --for healthy && systemctl stop partstore
		cd /var/lib/partstore && mv data moved && rm moved/node.json
		(umask 077 && echo PARTSTORE_DATA_DIR=$PWD/moved >/run/partstore.env)`)
	m.run(`partd repair && [ "$(stat -c %U moved/node.json)" = partstore ]`)
	m.run(`rm moved/node.json && partd repair --data-dir $PWD/moved && [ "$(stat -c %U moved/node.json)" = partstore ]`)
	for _, command := range []string{"doctor", "recover"} {
		if out, _ := m.try("partd " + command); !strings.Contains(out, "/var/lib/partstore/moved") {
			t.Errorf("partd %s does not use the service's data directory:\n%s", command, out)
		}
	}
}

func TestCommandsFindANodeWithAnotherAdminAddress(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.run(`mkdir -p /etc/systemd/system/partstore.service.d && echo certificate >/etc/site-ca.pem
		printf '[Service]\nEnvironment=TMPDIR=/srv "SSL_CERT_FILE=/etc/site-ca.pem"\n' >/etc/systemd/system/partstore.service.d/ca.conf
		echo on-call admin a-token-for-other-machines >/etc/partstore/tokens
		partd config set admin_tokens_file=/etc/partstore/tokens admin_listen=0.0.0.0:7999 2>&1 | grep PARTSTORE_ADMIN=http://127.0.0.1:7999
		systemctl stop partstore
		partctl --admin http://127.0.0.1:7999 wait --for healthy 2>waiting &
		until [ -s waiting ]; do sleep 0.1; done
		systemctl start partstore
		wait $!`)
	if out, err := m.try("partctl health"); err == nil || !strings.Contains(out, "set --admin") {
		t.Errorf("at the default address: %v: %s", err, out)
	}
	m.run("partctl --admin http://127.0.0.1:7999 backup create /mnt/backup && rm /etc/site-ca.pem")
	if out := m.run("partctl backup restore /mnt/backup --replace && grep certificate /etc/site-ca.pem"); !strings.Contains(out, "its health is ok") {
		t.Errorf("the restore did not find its node:\n%s", out)
	}
}

func TestARestoreNamesTheAddressesOfTheOldMachine(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.run(`echo the-token-of-the-settings | tee token | partd config set admin_token=- advertise=10.0.0.1 s3_listen=10.0.0.1:9000
		systemctl restart partstore && partctl --token-file token wait --for healthy
		partctl --token-file token backup create /mnt/backup
		mount --bind -o ro /mnt/backup /mnt/backup
		partctl --token-file token backup create /mnt/backup 2>&1 | grep 'mount it read-write'
		partctl backup restore /mnt/backup --replace
		ip address flush dev eth0 && ip address add 10.0.0.2/24 dev eth0`)
	out, err := m.try("partctl backup restore /mnt/backup --replace")
	if err == nil || !strings.Contains(out, "partd config set s3_listen") || !strings.Contains(out, "partd config set advertise") {
		t.Errorf("%v: %s", err, out)
	}
	m.run("! systemctl is-active partstore")
	m.run(`partd config set advertise=10.0.0.2 s3_listen=10.0.0.2:9000
		systemctl enable --now partstore && partctl --token-file token wait --for healthy`)
}

// The marker beside the mount point keeps a node whose drive is missing from bootstrapping a cluster.
func TestARestoreCreatesTheMarkerThatTheUnitNames(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := machines(t, 1)[0]
	m.mount("/mnt/data", "1g")
	m.run(`chown partstore: /mnt/data && partd config set data_dir /mnt/data
		mkdir -p /etc/systemd/system/partstore.service.d
		printf '[Service]\nReadWritePaths=/mnt/data /mnt/data.partstore\n' >/etc/systemd/system/partstore.service.d/data.conf
		systemctl start partstore && partctl wait --for healthy
		partctl backup create /srv/backup
		partctl backup restore /srv/backup --replace`)
	m.until("grep cluster /mnt/data.partstore")
	const warning = "held a node before"
	if out, _ := m.try("systemctl stop partstore && partd doctor"); strings.Contains(out, warning) {
		t.Errorf("doctor warns although the node is there:\n%s", out)
	}
	if out, _ := m.try("find /mnt/data -mindepth 1 -delete && partd doctor"); !strings.Contains(out, warning) {
		t.Errorf("doctor does not notice that the node is missing:\n%s", out)
	}
	m.run("systemctl start partstore")
	m.until("partd healthcheck 2>&1 | grep 'was here before'")
}

func TestConfigSetSaysWhenAllNodesMustStop(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := cluster(t, 2, 0)[1]
	for setting, all := range map[string]bool{"peer_tls off": true, "cluster_secret - <<<another-secret-of-the-cluster": true, "gc_grace 2h": false} {
		if out := m.run("partd config set " + setting); strings.Contains(out, "stop all of them") != all || strings.Contains(out, "systemctl restart") == all {
			t.Errorf("%s: %s", setting, out)
		}
	}
}

func TestTheServiceExplainsFilesThatRootLeft(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	const serve = "$PROGRAMS/partd serve --config /etc/partstore/partstore.yaml"
	m.run(`systemctl stop partstore
		` + serve + ` >as-root.log 2>&1 &
		partctl wait --for healthy && kill $! && wait $!
		grep 'running as root.*chown -R' as-root.log`)
	out, _ := m.try("timeout 60 setpriv --reuid partstore --regid partstore --clear-groups " + serve)
	fix := regexp.MustCompile(`chown -R \d+ [/\w]+`).FindString(out)
	if fix == "" {
		t.Fatalf("the error does not say how to fix the ownership:\n%s", out)
	}
	m.run(fix + " && systemctl start partstore && partctl wait --for healthy")
}
