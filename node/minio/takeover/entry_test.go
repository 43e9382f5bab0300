package takeover

import "testing"

func TestAnAgreementCoversOnlyOneKindOfDoubt(t *testing.T) {
	var e entry
	e.setUnverified(originalUnreadable, "one: wording")
	e.Report = 1
	if e.setUnverified(originalUnreadable, "another wording"); e.Report != 1 {
		t.Error("a new wording has ended the agreement")
	}
	if e.setUnverified(bothUnreadable, "another wording"); e.Report != 0 {
		t.Error("the agreement covers a copy that has become unreadable")
	}
}
