package operator

import (
	"context"
	"slices"

	"github.com/partstore/partstore/internal/host/nextboot"
	"github.com/partstore/partstore/node/admin"
)

// ExamineNextBoot checks that the directories of a node will work after a reboot. It returns nothing if there is no service.
func ExamineNextBoot(ctx context.Context, service nextboot.Service, dataDir string, driveDirs []string) (checks []admin.Check) {
	if service.Name == "" {
		return nil
	}
	problems := service.Check(ctx, nextboot.Directory{Path: dataDir, Data: true})
	if other := service.Substitute(); other != "" {
		problems = append(problems, nextboot.Problem{
			Found: "these are the settings of " + service.Name + ".service, but " + other + ".service runs partd at boot",
			Fix:   `to check that node, run "partctl doctor" while it runs`,
		})
	}
	for _, dir := range driveDirs {
		problems = append(problems, service.Check(ctx, nextboot.Directory{Path: dir, DataDir: dataDir})...)
	}
	if len(problems) == 0 {
		return []admin.Check{{Check: "next boot", OK: true, Found: "no problems with the mounts or with " + service.Name + ".service"}}
	}
	for _, p := range problems {
		check := admin.Check{Check: "next boot", OK: !p.Blocking, Warning: !p.Blocking, Found: p.Found, Cure: p.Advice()}
		if !slices.Contains(checks, check) { // directories can share a mount
			checks = append(checks, check)
		}
	}
	return checks
}
