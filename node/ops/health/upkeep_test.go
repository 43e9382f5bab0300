package health

import (
	"crypto/x509"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/node/admin"
)

func TestWhenACertificateIsAFinding(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	for _, tc := range []struct {
		life, left time.Duration
		want       admin.Severity
	}{
		{90 * day, 15 * day, ""},
		{90 * day, 13 * day, admin.SeverityWarning},
		{10 * day, 10 * day, admin.SeverityWarning},
		{day, 8 * time.Hour, ""},
		{day, 5 * time.Hour, admin.SeverityWarning},
		{90 * day, -time.Second, admin.SeverityCritical},
	} {
		c := admin.DescribeCertificate(&x509.Certificate{NotBefore: now.Add(tc.left - tc.life), NotAfter: now.Add(tc.left)}, now)
		var s admin.Status
		s.Upkeep.Add(admin.Node{Name: "node1", Certificate: &c})
		Assess(&s)
		var got admin.Severity
		if i := slices.IndexFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonCertificateExpires }); i >= 0 {
			got = s.Reasons[i].Severity
		}
		if got != tc.want {
			t.Errorf("%v left of %v: %q, want %q", tc.left, tc.life, got, tc.want)
		}
	}
}

func TestALapseOfManyNodesIsOneLine(t *testing.T) {
	many := slices.Repeat(admin.Lapses{{NodeRef: admin.NodeRef{Name: "n"}, Detail: "x"}}, 1000)
	if got, want := lapsesMessage(many, "late"), "late: n (x), n (x), n (x) and 997 more"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
