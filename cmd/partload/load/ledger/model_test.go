package ledger

import (
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/content"
)

// A Complete whose response was lost may have taken effect. Its retry then succeeds without
// replacing an object that was put in between.
func TestARetriedCompleteMayConfirmItsFirstTry(t *testing.T) {
	before, upload, between := content.Object{{Seed: 1, Size: 1}}, content.Object{{Seed: 2, Size: 2}}, content.Object{{Seed: 3, Size: 3}}
	for _, first := range []End{Unknown, Refused} {
		var m Model
		var r Register
		m.End(&r, m.Begin(&r, before), OK)
		m.End(&r, m.BeginComplete(&r, upload), first)
		m.End(&r, m.Begin(&r, between), OK)
		m.End(&r, m.BeginComplete(&r, upload), OK)
		if a := m.Allowed(&r); a.HasSize(1) || !a.HasSize(2) || a.HasSize(3) != (first == Unknown) {
			t.Errorf("after a first try that ended as %v, these objects are allowed: %v", first, a.Objects)
		}
	}
}
