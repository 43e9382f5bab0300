package policy_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/auth/policy"
)

func TestAdminActions(t *testing.T) {
	const all = policy.ViewCluster | policy.ManageAccess | policy.ManageOwnKeys
	p := func(statements ...string) policy.Policy { return identityPolicy(t, statements...) }
	admin := p(`"Effect":"Allow","Action":"admin:*"`)
	despite := func(deny string) policy.Subject { return holding(admin, p(`"Effect":"Deny",`+deny)) }
	fromOffice := when("IpAddress", "aws:SourceIp", `"192.0.2.0/24"`)
	fromElsewhere := when("NotIpAddress", "aws:SourceIp", `"192.0.2.0/24"`)

	for name, c := range map[string]struct {
		who  policy.Subject
		want policy.AdminActions
	}{
		"an ordinary key":           {policy.Subject{User: "usr-root"}, 0},
		"all":                       {holding(admin), all},
		"one, in any letter case":   {holding(p(grant("Allow", "ADMIN:viewcluster", "*"))), policy.ViewCluster},
		"a pattern":                 {holding(p(grant("Allow", "admin:Manage*", "*"))), policy.ManageAccess | policy.ManageOwnKeys},
		"beside S3 actions":         {holding(p(grant("Allow", "s3:* admin:ManageOwnKeys", "*"))), policy.ManageOwnKeys},
		"a bare star":               {holding(p(grant("Allow", "* *:*", "*"))), 0},
		"an Allow by NotAction":     {holding(p(`"Effect":"Allow","NotAction":"admin:ViewCluster","Resource":"*"`)), 0},
		"an Allow on one bucket":    {holding(p(grant("Allow", "s3:* admin:*", "b b/*"))), 0},
		"an Allow by NotResource":   {holding(p(`"Effect":"Allow","Action":"admin:*","NotResource":"arn:aws:s3:::b"`)), 0},
		"a condition that holds":    {holding(p(grant("Allow", "admin:*", "*") + fromOffice)), all},
		"a condition that does not": {holding(p(grant("Allow", "admin:*", "*") + fromElsewhere)), 0},

		"a Deny of one":               {despite(`"Action":"admin:ManageAccess"`), all &^ policy.ManageAccess},
		"a Deny that names a bucket":  {despite(`"Action":"admin:*","Resource":"arn:aws:s3:::b"`), 0},
		"a Deny of star":              {despite(`"Action":"*","Resource":"*"`), 0},
		"a Deny of star, all buckets": {despite(`"Action":"*","Resource":"arn:aws-cn:s3:::*"`), 0},
		"a Deny of star, one bucket":  {despite(`"Action":"*","Resource":"arn:aws:s3:::b/*"`), all},
		"a Deny by NotResource":       {despite(`"Action":"*","NotResource":"arn:aws:s3:::b/*"`), 0},
		"a Deny of S3":                {despite(`"Action":"s3:*","Resource":"*"`), all},
		"a Deny of all but S3":        {despite(`"NotAction":"s3:*","Resource":"*"`), 0},
		"a Deny of all but one":       {despite(`"NotAction":"admin:ViewCluster","Resource":"*"`), policy.ViewCluster},
		"a Deny that holds":           {despite(`"Action":"*","Resource":"*"` + fromOffice), 0},
		"a Deny that does not":        {despite(`"Action":"*","Resource":"*"` + fromElsewhere), all},

		"a scope grants nothing":   {scoped(holding(), admin), 0},
		"a scope of star":          {scoped(holding(admin), p(grant("Allow", "*", "*"))), 0},
		"a scope narrows":          {scoped(holding(admin), p(grant("Allow", "admin:ViewCluster", "*"))), policy.ViewCluster},
		"a session grants nothing": {inSession(holding(), admin, nil), 0},
		"a session narrows":        {inSession(holding(admin), p(grant("Allow", "admin:ViewCluster", "*")), nil), policy.ViewCluster},
		"a Deny in a session":      {inSession(holding(admin), p(grant("Allow", "admin:*", "*"), grant("Deny", "*", "*")), nil), 0},
	} {
		c.who.From = netip.MustParseAddr("192.0.2.7")
		if got, err := c.who.AdminActions(); got != c.want || err != nil {
			t.Errorf("%s: got %03b, %v; want %03b", name, got, err, c.want)
		}
	}
}

func TestAdminActionsOnOneBucketGetAWarning(t *testing.T) {
	warnings := identityPolicy(t, grant("Allow", "admin:*", "*"), grant("Allow", "admin:*", "b")).Warnings()
	if len(warnings) != 1 || !strings.HasPrefix(warnings[0], "statement 2: admin: actions") {
		t.Errorf("warnings: %q", warnings)
	}
}
