package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/internal/host/nextboot"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api/servers"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/ops/doctor"
	"github.com/partstore/partstore/node/ops/operator"
)

// Examine runs the diagnostic ("doctor") checks that are possible while the node is not running. They cover its
// drives, admin API access, resource limits, host names, ports and certificate. c must have passed Validate.
func (c Config) Examine(ctx context.Context) []admin.Check {
	ctx, cancel := context.WithTimeout(ctx, 2*operator.ExamineTime)
	defer cancel()
	c = c.WithDefaults()
	dirs := append([]string{nearestExistingDir(c.DataDir)}, c.driveDirs()...)
	checks := new(doctor.Drives).Examine(ctx, vfs.OS{}, dirs)
	if err := datadir.CheckMmap(dirs[0]); err != nil {
		checks = append(checks, admin.Check{Check: "drives", Found: err.Error(), Cure: datadir.MmapAdvice})
	}
	for _, dir := range dirs {
		if mount := datadir.Unmounted(dir); mount != "" {
			checks = append(checks, doctor.Store(dir, "nothing is mounted at "+mount))
		}
	}
	if _, found, _ := datadir.FindTrace(c.DataDir); found && datadir.LacksIdentity(c.DataDir) {
		checks = append(checks, admin.Check{
			Check: "drives", OK: true, Warning: true, Found: c.DataDir + " held a node before, but holds none now",
			Cure: "mount its drive or restore it, unless you erased the node on purpose",
		})
	}
	checks = append(checks, operator.ExamineNextBoot(ctx, c.findService(), c.DataDir, c.driveDirs())...)
	listens := []string{c.ClientListen, c.PeerListen, c.GossipListen, c.AdminListen}
	if c.S3Listen == "auto" {
		listens = append(listens, servers.DefaultS3Listen)
	} else if c.S3Listen != "off" {
		listens = append(listens, c.S3Listen)
	}
	if c.ConsoleListen != "auto" && c.ConsoleListen != "off" { // "auto" is not checked, because the node then starts without a console if the default port is in use
		listens = append(listens, c.ConsoleListen)
	}
	if c.WebsiteListen != "off" {
		listens = append(listens, c.WebsiteListen)
	}
	var described *admin.Certificate
	if cert, _ := c.loadCertificate(); cert != nil { // the error is ignored here, because Validate reports it
		described = new(admin.DescribeChain(cert.Chain(c.Now()), c.Now()))
	}
	checks = append(checks, c.examineAdminAccess())
	return slices.Concat(checks, doctor.Limits(int64(c.PayloadMemory)<<20), []admin.Check{operator.ExamineNames(ctx, c.Seeds, c.Advertise), doctor.Free(listens), doctor.Certificate(described)})
}

// findService returns the systemd service that runs a node with these settings, if any.
func (c Config) findService() nextboot.Service {
	paths := []string{c.SettingsFile, c.DataDir}
	if filepath.Base(c.DataDir) == datadir.VolumeDataDir {
		paths = append(paths, filepath.Dir(c.DataDir))
	}
	return nextboot.Find(os.DirFS("/"), paths...)
}

// nearestExistingDir returns dir if it exists, and otherwise its closest ancestor that exists.
func nearestExistingDir(dir string) string {
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) && filepath.Dir(dir) != dir {
		return nearestExistingDir(filepath.Dir(dir))
	}
	return dir
}
