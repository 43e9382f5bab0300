package recovery

import (
	"errors"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

func online(n admin.Node) bool  { return n.Alive }
func offline(n admin.Node) bool { return !n.Alive }
func drained(n admin.Node) bool { return n.Needed() == 0 }

func inService(d admin.Store) bool { return d.Duty == "in" }
func notUp(d admin.Store) bool     { return d.State != admin.StoreUp }

func command(line string) func(*randomOperator) {
	return func(op *randomOperator) { op.do(strings.Fields(line)...) }
}

func onNode(fits func(admin.Node) bool, line string) func(*randomOperator) {
	return func(op *randomOperator) {
		op.onNode(fits, func(m *machine) { op.do(append(strings.Fields(line), m.name)...) })
	}
}

func onDrive(fits func(admin.Store) bool, line string) func(*randomOperator) {
	return func(op *randomOperator) { op.do(append(strings.Fields(line), op.anyDrive(fits))...) }
}

// moves are what the random operator does, by command.
var moves = map[string]func(*randomOperator){
	"node invite":     (*randomOperator).addNode,
	"node promote":    onNode(func(n admin.Node) bool { return !n.Role.Votes() }, "node promote --wait 5s"),
	"node demote":     onNode(online, "node demote --wait 5s"),
	"node drain":      onNode(online, "node drain --wait 5s"),
	"node ok-to-stop": (*randomOperator).stopIfSafe,
	"node maintenance": func(op *randomOperator) {
		op.onNode(online, func(m *machine) { op.do("node", "maintenance", m.name, "--for", pick(op, "10s", "1h")) })
	},
	"end maintenance": onNode(func(n admin.Node) bool { return !n.MaintenanceUntil.IsZero() }, "node maintenance --end"),
	"announced stop":  (*randomOperator).stopAnnounced,
	"node decommission": func(op *randomOperator) {
		op.onNode(drained, func(m *machine) { op.retire(m, "node", "decommission", m.name, "--wait", "10s") })
	},
	"node replace": func(op *randomOperator) {
		op.onNode(offline, func(old *machine) {
			op.onNode(online, func(by *machine) { op.retire(old, "node", "replace", old.name, by.name, "--wait", "10s") })
		})
	},
	"member remove": func(op *randomOperator) {
		op.onNode(drained, func(m *machine) {
			if op.remove(m, "member", "remove", m.name, "--wait", "10s") && op.do("member", "reset", m.name, "--yes") && m.running() {
				op.rejoin(m)
			}
		})
	},
	"member reset":      onNode(online, "member reset --yes --wait 5s"),
	"registry transfer": onNode(online, "registry transfer"),
	"cluster restart":   (*randomOperator).restartAll,

	"drive add": func(op *randomOperator) {
		op.onNode(online, func(m *machine) { op.do("drive", "add", m.name+":"+op.emptyDrive()) })
	},
	"drive drain":  onDrive(inService, "drive drain"),
	"drive out":    onDrive(notUp, "drive out --yes"),
	"drive in":     onDrive(func(d admin.Store) bool { return !inService(d) }, "drive in"),
	"drive remove": onDrive(inService, "drive remove --yes"),
	"drive replace": func(op *randomOperator) {
		op.do("drive", "replace", op.anyDrive(notUp), "--with", op.emptyDrive(), "--yes")
	},
	"mark dead": onDrive(notUp, "drive replace --yes"),

	"scheme set": func(op *randomOperator) {
		op.do("scheme", "set", pick(op, "2+1", "2+2", "3+2", "4+1", "4+2", "6+2"), "--yes")
	},
	"scheme pause":  command("scheme pause"),
	"scheme resume": command("scheme resume"),
	"config set": func(op *randomOperator) {
		op.do("config", "set", pick(op, "rebalance=false", "heal_bandwidth=50MiB/s"), "--yes")
	},
	"config unset": command("config unset rebalance --yes"),

	"repair pause":        command("repair pause"),
	"repair resume":       command("repair resume"),
	"repair full-speed":   command("repair full-speed"),
	"repair low-priority": command("repair low-priority"),
	"repair throttle":     command("repair throttle 20MiB/s"),
	"gc pause":            command("gc pause"),
	"gc resume":           command("gc resume"),
	"gc run":              command("gc run"),
	"scrub run":           command("scrub run"),
	"upgrade":             func(op *randomOperator) { op.do("upgrade", pick(op, "--hold", "--release")) },

	"backup create":    command("backup create /mnt/backup --keep 1"),
	"backup repair":    command("backup repair /mnt/backup"),
	"backup schedule":  command("backup schedule --off"),
	"registry backup":  command("registry backup /mnt/registry.backup"),
	"registry reindex": command("registry reindex"),
	"registry release": command("registry release --yes"),

	"kill":  (*randomOperator).killIfTolerated,
	"pull":  (*randomOperator).pullIfTolerated,
	"start": func(op *randomOperator) { op.onNode(offline, op.bringUp) },
}

// notDrawn are the other commands of the same groups. They change nothing, or need a stopped node, a new cluster, a pod, an
// unreadable file or a killed restore.
const notDrawn = "list status get ls verify capacity extract ok-to-remove " +
	"adopt discard recover restore bootstrap skip-wait discard-unreadable unpin"

func TestTheRandomOperatorDrawsEveryCommand(t *testing.T) {
	testtier.Gate(t)
	for group := range strings.FieldsSeq("node member drive scheme config repair gc scrub backup registry cluster") {
		out, err := exec.Command(filepath.Join(root, "bin", "partctl"), "__complete", group, "").Output()
		commands := regexp.MustCompile(`(?m)^([a-z-]+)\t`).FindAllStringSubmatch(string(out), -1)
		if err != nil || len(commands) == 0 {
			t.Fatalf("the commands of %s: %q, %v", group, out, err)
		}
		for _, c := range commands {
			if moves[group+" "+c[1]] == nil && !slices.Contains(strings.Fields(notDrawn), c[1]) {
				t.Errorf("add a move for partctl %s %s", group, c[1])
			}
		}
	}
}

func (op *randomOperator) addNode() {
	if m := op.spare(); m.partd == nil {
		m.join(op.node(1).must("partctl node invite"))
		op.awaitReady(m)
	}
}

func (op *randomOperator) stopIfSafe() {
	op.onNode(online, func(m *machine) {
		if op.do("node", "ok-to-stop", m.name) {
			op.takeDown(m, m.stop)
		}
	})
}

// stopAnnounced stops all nodes in maintenance without asking again, unless health warns.
func (op *randomOperator) stopAnnounced() {
	s, err := op.node(1).status()
	op.must(err)
	for _, n := range s.Upkeep.Maintenance {
		if len(s.UnsafeMaintenance) == 0 {
			m := op.machines[slices.IndexFunc(op.machines, func(m *machine) bool { return m.name == n.Name })]
			op.takeDown(m, m.stop)
		}
	}
}

// retire removes a node, and switches its machine off once that is called safe.
func (op *randomOperator) retire(m *machine, words ...string) {
	if op.remove(m, words...) && (!m.running() || op.do("node", "ok-to-remove", m.name)) {
		delete(op.repairs, "start partd on "+m.name)
		m.lose()
	}
}

// rejoin restarts a node that was removed and reset. It still serves chunks, so its stop needs a check.
func (op *randomOperator) rejoin(m *machine) {
	if op.do("node", "ok-to-stop", m.name) {
		m.stop()
		m.start()
		op.awaitReady(m)
	}
}

func (op *randomOperator) restartAll() {
	op.traffic.change(func() { op.traffic.restarts = true })
	op.do("cluster", "restart", "--timeout", "20s")
	for _, m := range op.members() {
		if m.running() && op.isMember(m) {
			op.awaitReady(m)
		}
	}
	op.traffic.change(func() { op.traffic.restarts = false })
}

func (op *randomOperator) killIfTolerated() {
	op.onNode(online, func(m *machine) {
		if op.tolerance().Nodes == 0 {
			return
		}
		op.traffic.crash()
		if op.takeDown(m, m.kill); pick(op, false, true) && op.spare().partd == nil {
			delete(op.repairs, "start partd on "+m.name)
			m.gone = true
		}
	})
}

func (op *randomOperator) pullIfTolerated() {
	op.onNode(online, func(m *machine) {
		d := m.drives[1]
		if !m.running() || d.unmount == nil || op.tolerance().Drives == 0 {
			return
		}
		op.traffic.crash()
		op.must(exec.Command("umount", "--lazy", d.mount).Run())
		d.unmount = nil
		op.t.Logf("%s is pulled", d.dir())
		op.await("the status shows the drive as down", func() error {
			for _, n := range op.nodes() {
				if slices.ContainsFunc(n.Stores, func(s admin.Store) bool { return s.Dir == d.dir() && !notUp(s) }) {
					return errors.New("it is listed as up")
				}
			}
			return nil
		})
	})
}
