package faulttable

import (
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

func TestAVoterWhoseRegistryHangsDoesNotCount(t *testing.T) {
	testtier.Slow(t)
	if errIsolate != nil {
		t.Skip("SKIPPED: the test needs network namespaces:", errIsolate)
	}
	c := cell{shape{3, 4}, fault{name: "hung-registry", target: registryDrive, needsDisk: true}, follower}
	newResult(t, c)
	s := startSite(t, c, testbin.Path(t, "partd"))
	s.assignRole()
	s.awaitClean()
	delayDrive(time.Hour)(s)

	other := s.clientNodes()[0]
	status := s.AwaitStatus(other, "health names the node", func(status admin.Status) bool { return slices.ContainsFunc(status.Faulty, s.isVictim) })
	if status.Health == admin.HealthOK || status.Tolerance.Drives != 0 {
		t.Errorf("health is %s, and the fault tolerance is %+v", status.Health, status.Tolerance)
	}
	verdict, err := s.Admin(other).JudgeStop(t.Context(), []layout.NodeID{status.Node.ID})
	if err != nil || verdict.Voters != 1 {
		t.Errorf("stopping another node: %+v, %v; want one voter left", verdict, err)
	}
}
