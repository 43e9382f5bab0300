// Package doctor checks what a node depends on: drives, resource limits, network, clock and
// certificate. Each check reports its result, and a failed check also reports the fix. Checks
// change nothing, and return when their context ends even if a drive or the network hangs.
package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/node/admin"
)

func newCheck(check string, ok bool, found, cure string) admin.Check {
	if ok {
		cure = ""
	}
	return admin.Check{Check: check, OK: ok, Found: found, Cure: cure}
}

// Serving checks whether a node is ready. err says why it is not ready or cannot be queried, and is nil if it is
// ready.
func Serving(err error) admin.Check {
	if err == nil {
		return newCheck("serves", true, "ready", "")
	}
	return newCheck("serves", false, err.Error(), "check the other failures listed here, and read the log of partd on that node: journalctl -u partstore")
}

// Down is the failed check of a node that is offline.
func Down(n admin.OfflineNode) admin.Check {
	return newCheck("serves", false, "the node is down: "+n.Location(),
		"start partd on that machine (systemctl start partstore) and read its log (journalctl -u partstore). "+
			"If the machine is lost permanently, see docs/guides/nodes.md#replace-a-dead-node")
}

// clockOff is far more than clocks differ that are kept in step, and far less than does harm.
const clockOff = 5 * time.Second

// Clock checks how far a clock is ahead of most other nodes' clocks. If that could not be measured, unknown says
// why.
func Clock(ahead time.Duration, unknown error) admin.Check {
	const cure = "synchronize the clock: timedatectl set-ntp true"
	switch ahead = ahead.Round(time.Millisecond); {
	case unknown != nil:
		return newCheck("clock", false, unknown.Error(), "start the nodes that are down; on every node, "+cure)
	case ahead < 0:
		return newCheck("clock", -ahead <= clockOff, fmt.Sprintf("%s behind most nodes", -ahead), cure)
	}
	return newCheck("clock", ahead <= clockOff, fmt.Sprintf("%s ahead of most nodes", ahead), cure)
}

// Certificate checks the certificate for clients. c is nil if there is none.
func Certificate(c *admin.Certificate) admin.Check {
	const cure = "put a valid certificate and key in the files client_tls_cert and client_tls_key; no restart is needed"
	switch {
	case c == nil:
		return newCheck("certificate", true, "none is configured: clients use plain HTTP", "")
	case c.Fault != "":
		return newCheck("certificate", false, c.Fault, cure)
	case c.Problem+c.WrongIssuer != "":
		return newCheck("certificate", false, cmp.Or(c.Problem, c.WrongIssuer), cure)
	}
	found := fmt.Sprintf("for %s, valid until %s", strings.Join(c.Names, " "), c.NotAfter.UTC().Format(time.RFC3339))
	return newCheck("certificate", !c.Expired && !c.Expiring, found, cure)
}

// Backup checks the scheduled backups. b describes those of the node's registry, and is nil if none are scheduled. problem is what
// health reports about the backups of the whole cluster.
func Backup(b *admin.Backup, problem string) admin.Check {
	switch {
	case problem != "" && (b == nil || !b.Old):
		return admin.Check{Check: "backups", OK: true, Warning: true, Found: problem, Cure: `follow the advice of "partctl health"`}
	case b == nil:
		return newCheck("backups", true, "no registry backups are scheduled on this node; unless it is still starting, backup_dir is off", "")
	}
	return newCheck("backups", !b.Old, "registry backups in "+b.Dir+": "+b.String(),
		"check that backup_dir is mounted, writable and has free space")
}

// Keys checks that a node lacks no key-encryption key. missing holds the IDs of the keys that it lacks.
func Keys(missing []string) admin.Check {
	if len(missing) == 0 {
		return newCheck("encryption keys", true, "no key-encryption key is missing", "")
	}
	return newCheck("encryption keys", false, "SSE-S3 objects, access keys or targets need missing key-encryption keys: ID "+strings.Join(missing, ", "),
		"add them to sealing_keys, or restore secrets.json, and restart the node")
}

// Alike checks a value that should be the same on all nodes. values is keyed by node name. The check fails for
// each node that differs from the most common value.
func Alike(check string, values map[string]string, cure string) (checks []admin.Check) {
	nodes := slices.Sorted(maps.Keys(values))
	counts, common := map[string]int{}, ""
	for _, node := range nodes {
		if counts[values[node]]++; counts[values[node]] > counts[common] {
			common = values[node]
		}
	}
	for _, node := range nodes {
		c := newCheck(check, values[node] == common, values[node], cure)
		if c.Node = node; !c.OK {
			c.Found += fmt.Sprintf(", but %s on %d of %d nodes", common, counts[common], len(nodes))
		}
		checks = append(checks, c)
	}
	return checks
}
