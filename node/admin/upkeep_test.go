package admin

import (
	"crypto/x509"
	"slices"
	"testing"
	"time"
)

func TestWhenACertificateIsAFinding(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	for _, tc := range []struct {
		life, left time.Duration
		want       Severity
	}{
		{90 * day, 15 * day, ""},
		{90 * day, 13 * day, SeverityWarning},
		{10 * day, 10 * day, SeverityWarning},
		{day, 8 * time.Hour, ""},
		{day, 5 * time.Hour, SeverityWarning},
		{90 * day, -time.Second, SeverityCritical},
	} {
		c := DescribeCertificate(&x509.Certificate{NotBefore: now.Add(tc.left - tc.life), NotAfter: now.Add(tc.left)}, now)
		var s Status
		s.Upkeep.Add(Node{Name: "node1", Certificate: &c})
		s.Assess()
		var got Severity
		if i := slices.IndexFunc(s.Reasons, func(r Reason) bool { return r.Code == ReasonCertificateExpires }); i >= 0 {
			got = s.Reasons[i].Severity
		}
		if got != tc.want {
			t.Errorf("%v left of %v: %q, want %q", tc.left, tc.life, got, tc.want)
		}
	}
}

func TestALapseOfManyNodesIsOneLine(t *testing.T) {
	many := slices.Repeat(Lapses{{NodeRef{Name: "n"}, "x"}}, 1000)
	if got, want := many.message("late"), "late: n (x), n (x), n (x) and 997 other nodes"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
