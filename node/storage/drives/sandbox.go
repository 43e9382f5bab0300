package drives

import (
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"

	"github.com/partstore/partstore/internal/host/nextboot"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// This file tells whether the node's systemd service can use a drive, now and after a reboot.

// Service returns the systemd service that runs the node, if any.
func (ds *Set) Service() nextboot.Service { return ds.cfg.Service }

// checkNextBoot returns the warnings for a drive that is being added, or the reason to refuse it. `refusal` is the result of
// the other checks. A drive that the node already owns is not refused for the sandbox, because its chunks may be needed.
func (ds *Set) checkNextBoot(ctx context.Context, dir string, owned bool, refusal error) (warnings []string, _ error) {
	problems := ds.cfg.Service.Check(ctx, nextboot.Directory{Path: dir, DataDir: ds.cfg.DataDir})
	for _, p := range problems {
		warnings = append(warnings, p.String())
	}
	if owned || !slices.ContainsFunc(problems, func(p nextboot.Problem) bool { return p.Blocking }) {
		return warnings, refusal
	}
	blocked := errors.New(strings.Join(warnings, "\nAlso, "))
	if c, confined := ds.cfg.Service.Confines(dir); confined && explains(c, refusal) {
		return nil, blocked
	}
	return nil, errors.Join(refusal, blocked)
}

func explains(c nextboot.Confinement, fault error) bool {
	return c.Hidden && fault != nil || errors.Is(fault, syscall.EROFS)
}

// noteConfined records the drives that the sandbox does not allow. Once is enough, because a sandbox never changes and
// does not cover later mounts. The status then needs no access to a drive that may hang.
func (ds *Set) noteConfined(drives []datadir.Drive) {
	for _, s := range drives {
		c, confined := ds.cfg.Service.Confines(s.Dir)
		present := s.Disk != nil || errors.Is(s.Err, syscall.EROFS)
		if confined && (present || c.Hidden) {
			ds.confined.Store(s.Dir, c)
			ds.cfg.Logger.Error("the systemd sandbox does not let the node write to a drive; see partctl health", "dir", s.Dir)
		}
	}
}

// Confined reports whether the sandbox keeps the node from writing to the drive in dir.
func (ds *Set) Confined(dir string) bool {
	_, confined := ds.confined.Load(dir)
	return confined
}

// sandbox returns nil unless the sandbox has caused the fault of the drive in dir.
func (ds *Set) sandbox(dir string, fault error) *admin.Sandbox {
	noted, _ := ds.confined.Load(dir)
	c, confined := noted.(nextboot.Confinement)
	if !confined || !explains(c, fault) {
		return nil
	}
	return &admin.Sandbox{Unit: ds.cfg.Service.Name, Hidden: c.Hidden, Lines: c.Lines, Change: c.Change}
}
