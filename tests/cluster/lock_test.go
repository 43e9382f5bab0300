package cluster

import (
	"bytes"
	"net/http"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
)

func TestComplianceLockOutlastsClocksAYearAhead(t *testing.T) {
	testtier.Gate(t)
	c := startOldVersions(t, 1, layout.Scheme{})
	inDays := func(n int) string { return c.now().AddDate(0, 0, n).UTC().Format(time.RFC3339) }
	locked := c.put("locked", http.Header{"X-Amz-Object-Lock-Mode": {"COMPLIANCE"}, "X-Amz-Object-Lock-Retain-Until-Date": {inDays(30)}})

	c.Must(c.Stop(1))
	c.ahead.Store(int64(365 * 24 * time.Hour))
	c.Must(c.Start(1))
	c.WaitReady()
	header, _ := c.do(http.StatusOK, "HEAD", c.put("locked", nil).target(), nil, nil)
	if at, err := http.ParseTime(header.Get("Last-Modified")); err != nil || c.now().Sub(at).Abs() > time.Hour {
		t.Fatalf("a new version is dated %v, not a year ahead: %v", at, err)
	}

	bypass := http.Header{"X-Amz-Bypass-Governance-Retention": {"true"}}
	for _, retention := range []string{"", "<Mode>GOVERNANCE</Mode><RetainUntilDate>" + inDays(1) + "</RetainUntilDate>"} {
		c.do(http.StatusForbidden, "PUT", locked.target()+"&retention", bypass, []byte("<Retention>"+retention+"</Retention>"))
	}
	// By these clocks this is an extension. It must not replace the 30 days by one.
	c.do(http.StatusOK, "PUT", locked.target()+"&retention", nil,
		[]byte("<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>"+inDays(1)+"</RetainUntilDate></Retention>"))
	if _, body := c.do(http.StatusForbidden, "DELETE", locked.target(), bypass, nil); !bytes.Contains(body, []byte("30 days left")) {
		t.Errorf("the refusal does not give the time left: %s", body)
	}
	if _, body := c.do(http.StatusOK, "GET", locked.target(), nil, nil); !bytes.Equal(body, locked.body) {
		t.Error("the locked version has changed")
	}
}

func TestLocksAfterDowntime(t *testing.T) {
	testtier.Gate(t)
	c := startOldVersions(t, 1, layout.Scheme{})
	lock := func(mode string, days int) string {
		until := c.now().AddDate(0, 0, days).UTC().Format(time.RFC3339)
		return c.put("locked", http.Header{"X-Amz-Object-Lock-Mode": {mode}, "X-Amz-Object-Lock-Retain-Until-Date": {until}}).target()
	}
	startOnDay31 := func(trustClock bool) {
		c.Must(c.Stop(1))
		c.ahead.Store(int64(31 * 24 * time.Hour))
		c.trustClock.Store(trustClock)
		c.Must(c.Start(1))
		c.WaitReady()
	}
	governance, compliance, longer := lock("GOVERNANCE", 30), lock("COMPLIANCE", 30), lock("COMPLIANCE", 60)

	startOnDay31(false)
	c.do(http.StatusNoContent, "DELETE", governance, nil, nil)
	if _, body := c.do(http.StatusForbidden, "DELETE", compliance, nil, nil); !bytes.Contains(body, []byte("it ends at")) {
		t.Errorf("the refusal does not give the real end: %s", body)
	}
	startOnDay31(true)
	c.do(http.StatusNoContent, "DELETE", compliance, nil, nil)
	c.do(http.StatusForbidden, "DELETE", longer, nil, nil)
}
