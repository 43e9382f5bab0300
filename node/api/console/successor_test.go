package console

import "testing"

func TestASuccessorKeepsTheLimits(t *testing.T) {
	old := Successor(nil, Config{}).(*handler)
	next := Successor(old, Config{Region: "new"}).(*handler)
	if next.signIns != old.signIns || next.oidcSignIns != old.oidcSignIns || next.Region != "new" {
		t.Error("the successor has new limits or old settings")
	}
}
