package manual

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

const (
	replaceGuide = "guides/drives.md#replace-a-drive"
	dataMount    = "/var/lib/partstore/data"
	replaceData  = "partd replace-drive " + dataMount
)

// replaceDrive follows the guide with the given arguments, and checks that a second run changes nothing.
func (m *machine) replaceDrive(arguments string) string {
	m.t.Helper()
	m.set("MOUNTPOINT", arguments)
	out := m.follow(replaceGuide, 3, 4)
	const state = "systemctl is-enabled partstore && cat /run/partstore.pid"
	before := m.run(state)
	if again := m.follow(replaceGuide, 3); !strings.Contains(again, "Nothing was changed") || m.run(state) != before {
		m.t.Errorf("a repeated replacement:\n%s", again)
	}
	return out
}

// swapDataDisk powers the machine off, and boots it with a new disk that the service cannot write to.
func (m *machine) swapDataDisk() {
	m.t.Helper()
	m.run("systemctl kill -s KILL partstore")
	m.mount(dataMount, "4g")
	m.run("mkdir " + dataMount + "/lost+found; systemctl start partstore")
}

// wantUntouched checks that a directory still belongs to root.
func (m *machine) wantUntouched(dir string) {
	m.t.Helper()
	m.run(fmt.Sprintf(`[ -z "$(find %s ! -user root -o -name '*.json')" ]`, dir))
}

func (m *machine) addDriveWithMirror() {
	m.t.Helper()
	m.mount("/mnt/drive2", "4g")
	m.follow("guides/drives.md#add-a-drive")
	m.until(`partctl status -o json | grep '"registry_mirror": *"/mnt/drive2'`)
}

func (m *machine) awaitVote(vote string) {
	m.t.Helper()
	m.until(`grep '"vote": "` + vote + `"' ` + dataMount + ".partstore")
}

func (m *machine) joinFlags() string {
	m.t.Helper()
	return " --join " + strings.TrimPrefix(m.find(joinCommand, m.run("partctl node invite")), "partd join ")
}

func TestReplaceDriveRefusesWhatIsNoNewDisk(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.mount("/mnt/used", "1g")
	m.mount("/mnt/empty", "1g")
	m.run("mkdir /mnt/bare; touch /mnt/used/photo; ln -s empty /mnt/link")
	for arguments, says := range map[string]string{
		"/mnt/bare": "not the mount point", "/": "not the mount point", "/mnt/used": "not empty", "/mnt/link": "symbolic link",
		"/mnt/none": "mount the new disk", "/mnt/used/photo": "not a directory", "/mnt/empty": "no drive of this node has failed",
		"/mnt/empty --old node2:/mnt/a": "not an old drive", "/mnt/empty --join 10.0.0.1": "give both",
	} {
		m.refusesWith("partd replace-drive --yes "+arguments, says)
	}
	m.run("partd replace-drive /mnt/empty --dry-run --old node1:" + dataMount + "/store | grep 'move the data'")
	m.wantUntouched("/mnt")

	m.awaitVote("alone")
	m.swapDataDisk()
	m.refusesWith(replaceData+" --yes", "restore a backup")
	m.wantUntouched(dataMount)
	m.until("grep 'partd replace-drive " + dataMount + "' /run/journal")
}

func TestReplaceTheDrivesOfTwoNodes(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	all := cluster(t, 2, 0)
	voter, other := all[0], all[1]
	voter.uploadSamples()
	voter.addDriveWithMirror()
	other.swapDataDisk()
	other.replaceDrive(dataMount + voter.joinFlags())
	voter.awaitVote("alone")
	voter.swapDataDisk()
	other.run("systemctl stop partstore")
	voter.refusesWith(replaceData+" --yes", "does not respond")
	other.run("systemctl start partstore")
	voter.until(replaceData + " --dry-run")
	voter.replaceDrive(dataMount + " --yes")
	voter.checkSamples()
	voter.until("partctl bucket create more")
}

func TestReplaceTheOnlyDriveOfTheVoterOfTwo(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	all := cluster(t, 2, 0)
	voter, other := all[0], all[1]
	voter.uploadSamples()
	voter.run("partctl wait --for clean")
	voter.swapDataDisk()
	voter.refusesWith(replaceData+" --yes", "Replace one of two nodes")
	other.set("CLUSTER", other.find(confirmedCluster, other.run("systemctl stop partstore; partctl registry recover --data-dir "+dataMount)))
	other.follow("guides/nodes.md#replace-one-of-two-nodes", 1)
	other.until("partctl bucket list")
	voter.refusesWith(replaceData+other.joinFlags(), "not from this machine's cluster")
	voter.replaceDrive(dataMount + " --yes" + other.joinFlags())
	voter.checkSamples()
	other.run("partctl health | grep restore_hold")
}

func TestReplaceDriveIgnoresTheMirrorOfAGrownCluster(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	all := cluster(t, 1, 2)
	m, others := all[0], all[1:]
	m.addDriveWithMirror()
	m.run("systemctl stop partstore; cp -a /mnt/drive2/mirror /srv/mirror; systemctl start partstore; partctl wait --for healthy")
	for _, other := range others {
		other.run("partd join 10.0.0.1 --token " + m.joinToken())
	}
	m.until(`[ "$(partctl member list -o json | grep -cE '"role": *"(voter|leader)"')" = 3 ] && partctl wait --for clean`)
	m.awaitVote("others")
	m.swapDataDisk()
	m.run("rm -rf /mnt/drive2/mirror; cp -a /srv/mirror /mnt/drive2")
	for _, other := range others {
		other.run("systemctl kill -s KILL partstore")
	}
	m.refusesWith(replaceData+" --yes", "needs a join token")
	m.refusesWith(replaceData+" --yes --from-mirror", "outdated")
	m.wantUntouched(dataMount)
	for _, other := range others {
		other.run("systemctl start partstore")
	}
	others[0].until("partctl bucket list")

	// On a terminal, the command asks for the token.
	need(t, "script")
	join := m.find(joinCommand, others[0].run("partctl node invite"))
	m.run(fmt.Sprintf("echo '%s' | script -qec '%s' /dev/null", join, replaceData))
	m.run("systemctl restart partstore") // unlike systemd, the stand-in leaves the node on that terminal
	m.follow(replaceGuide, 4)
}

// Without the service, the command stops half-way, which is also what an interruption leaves.
func TestReplaceDriveWithoutTheService(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	all := cluster(t, 3, 0)
	first, m := all[0], all[2]
	first.until("partctl wait --for clean")
	m.swapDataDisk()
	m.run("systemctl stop partstore; cp /etc/partstore/partstore.yaml /srv/own.yaml")
	const command = replaceData + " --config /srv/own.yaml"
	m.refusesWith(command+first.joinFlags(), "Start the node as usual")
	m.refusesWith(command, "Start the node as usual")
	m.run("systemctl start partstore")
	m.until("partd healthcheck")
	m.run(command + " | grep 'now uses'")
	m.follow(replaceGuide, 4)
}

func TestReplaceDriveWithSeeds(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	all := machines(t, 3)
	for _, m := range all {
		m.run(`printf '%s\n' 'seeds: 10.0.0.1:7072,10.0.0.2:7072' 'bootstrap_expect: 3' 'access_key_id: root' \
			'secret_access_key: secret-for-tests-only' 'cluster_secret: cluster-secret-for-tests-only' >>/etc/partstore/partstore.yaml
			systemctl start partstore`)
	}
	m := all[2]
	m.until("partctl wait --for clean")
	m.swapDataDisk()
	m.replaceDrive(dataMount)

	// A node that could write to its new disk has joined by itself, so only its name links it to the old drive.
	m.run("partd config set out_grace 1s")
	m.swapDataDisk()
	m.run("chown partstore: " + dataMount + "; systemctl restart partstore")
	m.until("partd healthcheck")
	m.refusesWith(replaceData, "needs a confirmation")
	m.replaceDrive(dataMount + " --yes")
}

func TestReplaceTheOnlyDiskBesideAnSSD(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	all := cluster(t, 2, 1)
	m := all[2]
	m.mount("/mnt/disk", "4g")
	m.run("install -d -o partstore /mnt/disk/data; partd config set store_dirs=/mnt/disk/data chunks_in_data_dir=false")
	m.run("partd join 10.0.0.1 --token " + all[0].joinToken())
	m.awaitSlots(m.driveIn("/mnt/disk/data"), `[1-9][0-9]* 0 0`)
	m.uploadSamples()
	m.run("partctl wait --for clean; systemctl stop partstore; umount /mnt/disk")
	m.mount("/mnt/disk", "4g")
	m.replaceDrive("/mnt/disk")
	m.checkSamples()
}

func TestReplaceDriveGivesUpNoData(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	m := cluster(t, 1, 0)[0]
	m.addDriveWithMirror()
	m.run("partctl scheme set 1+0 --override allow-data-loss")
	m.uploadSamples()
	m.run(`mkdir many; for i in {1..40}; do cp samples/large many/$i; done
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp --recursive many s3://samples/many`)
	m.run("systemctl stop partstore; umount /mnt/drive2")
	m.mount("/mnt/drive2", "4g")
	out := m.run("partd replace-drive /mnt/drive2 --yes && exit 1 || [ $? = 4 ]")
	_, giveUp, _ := strings.Cut(out, "has no other copy:\n")
	m.run("! partctl drive list | grep -w dead")
	m.run(giveUp)
	m.driveIn("/mnt/drive2")
}
