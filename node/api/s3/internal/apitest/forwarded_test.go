package apitest

import (
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestHealthWarnsOfAnUntrustedProxy(t *testing.T) {
	testtier.Gate(t)
	const ourNetwork, forwarded = `"IpAddress":{"aws:SourceIp":"127.0.0.0/8"}`, "X-Forwarded-For: 203.0.113.9, injected"
	for name, tc := range map[string]struct {
		trusted []string
		send    func(*permissionLab)
	}{
		"bucket policy": {nil, func(l *permissionLab) { l.expectDenied(viaS3, call("GET", "/object", "", forwarded)) }},
		"QingStor policy": {nil, func(l *permissionLab) {
			l.prepare(viaQingStor, call("PUT", "?policy", `{"statement":[{"id":"1","user":"*","action":"get_object","effect":"allow",`+
				`"resource":"mybucket/*","condition":{"ip_address":{"source_ip":["127.0.0.0/8"]}}}]}`))
			l.expectDenied(viaQingStor, call("GET", "/object", "", "X-Real-Ip: injected"))
		}},
		"identity policy": {nil, func(l *permissionLab) {
			l.setPolicy(l.bucket)
			l.user = l.restrictedUser("inside", identityPolicy(l.bucket, rule("Allow", "", "GetObject:*", ourNetwork)))
			l.expectDenied(viaS3, call("GET", "/object", "", "Forwarded: for=injected"))
		}},
		"trusted": {[]string{"127.0.0.1"}, func(l *permissionLab) {
			l.expectDenied(viaS3, call("GET", "/object", "", "X-Forwarded-For: 203.0.113.9"))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newPermissionLabOf(t, 1, func(c *node.Config) { c.TrustedProxies = tc.trusted })
			finding := func() (r admin.Reason) {
				s, err := l.admin.Status(t.Context())
				l.Must(err)
				if i := slices.IndexFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonProxyUntrusted }); i >= 0 {
					r = s.Reasons[i]
				}
				return r
			}
			l.newBucket()
			l.setPolicy(l.bucket, rule("Allow", "*", "GetObject:*", ourNetwork), rule("Allow", "*", "ListBucket", ""))
			l.expectSuccess(viaS3, call("GET", "/object", ""))
			l.expectSuccess(viaS3, call("GET", "", "", forwarded))
			if r := finding(); r.Code != "" {
				t.Fatalf("before a forwarded request met the rule: %+v", r)
			}
			tc.send(l)
			if r := finding(); strings.Contains(r.Message, "(from 127.0.0.1)") != (tc.trusted == nil) || strings.Contains(r.Message, "injected") {
				t.Errorf("got %+v", r)
			}
		})
	}
}
