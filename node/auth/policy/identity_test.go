package policy_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/frugal"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// grant is a statement without a Principal. The actions and the resources are separated by blanks.
func grant(effect, actions, resources string) string {
	return strings.Replace(rule(effect, "*", actions, resources), `"Principal":{"AWS":"*"},`, "", 1)
}

func identityPolicy(t testing.TB, statements ...string) policy.Policy {
	t.Helper()
	p, err := policy.ParseIdentity(policyOf(statements...))
	if err != nil {
		t.Fatalf("%s: %v", statements, err)
	}
	return p
}

// holding returns a restricted user "alice" with identity policies named p1, p2 and so on.
func holding(policies ...policy.Policy) policy.Subject {
	id := &policy.Identity{Name: "alice", Restricted: true}
	for i, p := range policies {
		id.Policies = append(id.Policies, policy.NamedPolicy{Name: fmt.Sprint("p", i+1), Policy: p})
	}
	return policy.Subject{User: "usr-alice", Identity: id}
}

func scoped(who policy.Subject, scope policy.Policy) policy.Subject {
	var id policy.Identity
	if who.Identity != nil {
		id = *who.Identity
	}
	id.Scope, who.Identity = scope, &id
	return who
}

func inSession(who policy.Subject, session policy.Policy, claims map[string]string) policy.Subject {
	who.Identity = who.Identity.ForSession(session, claims)
	return who
}

func named(name string) metadata.BucketPermissions {
	return metadata.BucketPermissions{Bucket: metadata.Bucket{Name: name}}
}

func TestInvalidIdentityPolicies(t *testing.T) {
	read := grant("Allow", "s3:GetObject", "b/*")
	for document, want := range map[string]string{
		"":                                "not valid JSON",
		"null":                            "Statement",
		`{"Statement":[]}`:                "Statement",
		`{"Statement":[],"Statement":[]}`: "twice",
		string(policyOf(read, rule("Allow", "usr-bob", "s3:*", "b"))):        `cannot have a Principal other than "*" (statement 2)`,
		string(policyOf(grant("Allow", "s3:GetObjekt", "b"))):                "s3:GetObjekt",
		string(policyOf(grant("Deny", "admin:ServerTrace", "b"))):            "admin:ViewCluster",
		string(policyOf(grant("Allow", "ec2:*", "b"))):                       "ec2:*",
		string(policyOf(grant("Deny", "sts:AssumeRole", "*"))):               "sts:AssumeRole",
		string(policyOf(grant("Deny", "s3:HeadBucket", "b"))):                "s3:HeadBucket",
		string(policyOf(grant("Permit", "kms:*", "b"))):                      "Effect",
		string(policyOf(grant("Allow", "s3:*", "b/${aws:nobody}"))):          "variable",
		string(policyOf(`"Effect":"Allow","Action":["s3:*","kms:*"]`)):       "Resource",
		string(policyOf(`"Effect":"Allow","Action":[],"Resource":"*"`)):      "Action",
		string(policyOf(`"Effect":"Deny","Action":"*","Resource":"b/*"`)):    "invalid resource",
		string(policyOf(read + when("StringEquals", "kms:ViaService", "1"))): "condition key",
	} {
		p, err := policy.ParseIdentity([]byte(document))
		if p != nil || !errors.As(err, new(*policy.Error)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want an error with %q", document, err, want)
		}
	}
}

// These have the shapes that catalogs send as session policies, and that MinIO users write.
func TestPoliciesOfOtherSystems(t *testing.T) {
	const kmsKey = `"arn:aws:kms:us-east-1:123456789012:key/*"`
	list := grant("Allow", "s3:ListBucket", "b")
	for name, statements := range map[string][]string{
		"Polaris": {
			grant("Allow", "s3:PutObject s3:DeleteObject", "b/t${*}${?}${$}/*"), grant("Allow", "s3:GetObject s3:GetObjectVersion", "b/t${*}${?}${$}/*"),
			list + when("StringLike", "s3:prefix", `"t${*}${?}${$}/*"`), grant("Allow", "s3:GetBucketLocation", "b"),
			`"Effect":"Allow","Action":["kms:GenerateDataKeyWithoutPlaintext","kms:DescribeKey"],"Resource":` + kmsKey,
		},
		"Lakekeeper": {
			`"Sid":"TableAccess",` + grant("Allow", "s3:GetObject s3:PutObject s3:DeleteObject s3:AbortMultipartUpload s3:ListMultipartUploadParts", "b/t??$ b/t??$/*"),
			`"Sid":"ListBucketForFolder",` + list + when("StringLike", "s3:prefix", `"t??$/*"`),
		},
		"Unity Catalog": {
			grant("Allow", "s3:GetO* s3:PutO* s3:DeleteO* s3:*Multipart*", "b/t??$/* b/t??$"), list + when("StringLike", "s3:prefix", `["t??$","t??$/","t??$/*"]`),
			`"Effect":"Allow","Action":["kms:Decrypt","kms:GenerateDataKey*"],"Resource":"*"` + when("StringLike", "kms:ViaService", `"s3.*.amazonaws.com"`),
			`"Effect":"Allow","Action":"sts:AssumeRole","Resource":"arn:aws:iam::123456789012:role/self"`,
		},
		"other partition, mixed with KMS": {
			`"Effect":"Allow","Action":["s3:*Object","kms:Decrypt"],"Resource":["arn:aws-cn:s3:::b/t??$/*",` + kmsKey + `]`,
			`"Effect":"Allow","Action":"s3:*","Resource":` + kmsKey,
			strings.Replace(list, "arn:aws:", "arn:aws-us-gov:", 1) + when("StringLike", "s3:prefix", `"t*"`),
		},
		"MinIO": {
			`"Effect":"Allow","Action":["admin:*"]`, `"Effect":"Allow","Action":["kms:*"]`,
			grant("Allow", "s3:HeadBucket s3:ListenBucketNotification s3:ForceDeleteBucket s3:GetBucketCors s3:GetAccessPoint", "b"),
			grant("Allow", "s3:*", "b/t??$/*"), list + when("StringLike", "s3:prefix", `"t*"`),
		},
	} {
		t.Run(name, func(t *testing.T) {
			b, who := bucketWith(nil), inSession(owner, identityPolicy(t, statements...), nil)
			for _, do := range []policy.Action{policy.GetObject, policy.CreateObject, policy.UploadPart, policy.DeleteObject} {
				mustAllow(t, b, who, do.Need(), "t*?$/data", true)
				mustAllow(t, b, who, do.Need(), "other/data", false)
			}
			mustAllow(t, b, with(who, policy.KeyPrefix, "t*?$/"), policy.ListObjects.Need(), "t*?$/", true)
			mustAllow(t, b, who, policy.ListObjects.Need(), "", false)
			mustAllow(t, b, who, manage(policy.S3DeleteBucket), "", false)
		})
	}
}

func TestOneDecision(t *testing.T) {
	var (
		p = func(effect, actions, resources string) policy.Policy {
			return identityPolicy(t, grant(effect, actions, resources))
		}
		all        = p("Allow", "s3:*", "*")
		elsewhere  = p("Allow", "s3:*", "c c/*")
		noReading  = identityPolicy(t, grant("Allow", "s3:*", "*"), grant("Deny", "s3:GetObject", "b/*"))
		plain      = bucketWith(nil)
		public     = bucketWith(policy.Encode(checked(t, allowed(""))))
		locked     = bucketWith(policy.Encode(checked(t, rule("Deny", "*", "s3:*", "b b/*"))))
		attributes = policy.Needs(policy.ReadAttributes, policy.S3GetObjectAttributes, policy.S3GetObject)
		create     = policy.CreateBucket.Need()
		listAll    = policy.ListBuckets.Need()
	)
	for name, c := range map[string]struct {
		b    metadata.BucketPermissions
		who  policy.Subject
		need policy.Need
		want bool
		by   object.Layer
	}{
		"identity policy in another user's bucket": {plain, holding(all), getObject, true, object.LayerIdentity},
		"identity policy for another bucket":       {plain, holding(elsewhere), getObject, false, object.LayerDefault},
		"listing another bucket":                   {plain, holding(elsewhere), policy.ListObjects.Need(), false, object.LayerDefault},
		"b/* is not b":                             {plain, holding(p("Allow", "s3:*", "b/*")), policy.ListObjects.Need(), false, object.LayerDefault},
		"identity policy grants settings":          {plain, holding(all), manage(policy.S3PutBucketCORS), true, object.LayerIdentity},
		"bucket policy denies":                     {locked, holding(all), getObject, false, object.LayerBucketPolicy},
		"later identity policy denies":             {public, holding(all, noReading), getObject, false, object.LayerIdentity},
		"public object, restricted user":           {public, holding(), getObject, true, object.LayerBucketPolicy},
		"two policies add up":                      {plain, holding(p("Allow", "s3:GetObject", "b/*"), p("Allow", "s3:GetObjectAttributes", "b/*")), attributes, true, object.LayerIdentity},
		"bucket and identity policy add up":        {public, holding(p("Allow", "s3:GetObjectAttributes", "b/*")), attributes, true, object.LayerIdentity},
		"a limit adds nothing":                     {public, scoped(alice, p("Allow", "s3:GetObjectAttributes", "b/*")), attributes, false, object.LayerScope},
		"a limit grants nothing":                   {plain, scoped(alice, all), getObject, false, object.LayerDefault},
		"owner within the scope":                   {plain, scoped(owner, all), getObject, true, object.LayerOwnership},
		"owner outside the scope":                  {plain, scoped(owner, elsewhere), getObject, false, object.LayerScope},
		"public object outside the scope":          {public, scoped(alice, elsewhere), getObject, false, object.LayerScope},
		"the session policy denies":                {plain, inSession(scoped(owner, all), noReading, nil), getObject, false, object.LayerSession},
		"the scope outlasts AssumeRole":            {plain, inSession(scoped(owner, elsewhere), all, nil), getObject, false, object.LayerScope},
		"only KMS in a limit":                      {plain, scoped(owner, p("Allow", "kms:*", "*")), getObject, false, object.LayerScope},
		"only admin in a policy":                   {plain, holding(p("Allow", "admin:*", "*")), getObject, false, object.LayerDefault},
		"owner repairs the policy":                 {locked, scoped(owner, all), manage(policy.S3PutBucketPolicy), true, object.LayerOwnership},
		"but not outside the scope":                {locked, scoped(owner, elsewhere), manage(policy.S3PutBucketPolicy), false, object.LayerScope},
		"request without an S3 action":             {plain, scoped(owner, all), policy.ManageBucket.Need(), false, object.LayerScope},
		"unrestricted user creates":                {named("b"), scoped(alice, all), create, true, object.LayerDefault},
		"creating outside the scope":               {named("b"), scoped(alice, elsewhere), create, false, object.LayerScope},
		"restricted user creates":                  {named("b"), holding(elsewhere), create, false, object.LayerDefault},
		"restricted user may create":               {named("c"), holding(elsewhere), create, true, object.LayerIdentity},
		"restricted user lists buckets":            {named(""), holding(), listAll, true, object.LayerDefault},
		"scope without ListAllMyBuckets":           {named(""), scoped(alice, p("Allow", "s3:Get*", "*")), listAll, false, object.LayerScope},
		"scope with it on one bucket":              {named(""), scoped(alice, elsewhere), listAll, true, object.LayerDefault},
		"Deny of one bucket":                       {named(""), holding(p("Deny", "s3:*", "c c/*")), listAll, true, object.LayerDefault},
		"Deny of ListAllMyBuckets":                 {named(""), holding(p("Deny", "s3:ListAllMyBuckets", "*")), listAll, false, object.LayerIdentity},
	} {
		j := newAuthorizer()
		err := j.Check(c.who, c.need, c.b, "key")
		if by := j.DecidedBy(err != nil); (err == nil) != c.want || err != nil && !errors.Is(err, object.ErrDenied) || by != c.by {
			t.Errorf("%s: %v by %s, want allowed = %v by %s", name, err, by, c.want, c.by)
		}
	}
}

func TestVariablesOfAnIdentity(t *testing.T) {
	b := bucketWith(nil)
	who := holding(identityPolicy(t,
		grant("Allow", "s3:GetObject", "b/name/${aws:username}/* b/id/${aws:userid}/* b/team/${jwt:teamName}/*"),
		grant("Allow", "s3:GetObject", "b/staff/*")+when("StringEquals", "jwt:teamName", `"staff"`),
		grant("Allow", "s3:GetObject", "b/alice-only")+when("StringEquals", "aws:username", `"alice"`)))
	for key, want := range map[string]bool{"name/alice/a": true, "name/usr-alice/a": false, "id/usr-alice/a": true, "alice-only": true, "team//a": false, "staff/a": false} {
		mustAllow(t, b, who, getObject, key, want)
	}
	claiming := func(who policy.Subject, team string) policy.Subject {
		return inSession(who, nil, map[string]string{"teamName": team})
	}
	mustAllow(t, b, claiming(who, "staff"), getObject, "staff/a", true)
	mustAllow(t, b, claiming(who, "staff"), getObject, "team/staff/a", true)
	mustAllow(t, b, claiming(who, "*"), getObject, "team/staff/a", false)
	mustAllow(t, b, claiming(who, "*"), getObject, "team/*/a", true)
	mustAllow(t, b, claiming(who, "staff/x"), getObject, "team/staff/x/a", false)

	denied := holding(identityPolicy(t, grant("Allow", "s3:*", "*"), grant("Deny", "s3:*", "b/${jwt:teamName}/*")))
	mustAllow(t, b, denied, getObject, "a/b", false)
	mustAllow(t, b, claiming(denied, "staff"), getObject, "a/b", true)
}

func TestWarnings(t *testing.T) {
	for want, policies := range map[int][][]string{
		0: {
			{grant("Allow", "s3:*", "b b/*")}, {grant("Allow", "s3:GetObject s3:ListAllMyBuckets", "b/*")}, {grant("Allow", "s3:*", "b/home/*")},
			{grant("Allow", "s3:*", "b/*"), grant("Allow", "s3:ListBucket", "*")},
		},
		1: {
			{grant("Allow", "s3:*", "b/*")}, {grant("Allow", "s3:ListBucket", "b/* c/* c")},
			{grant("Deny", "s3:*", "b/*"), grant("Allow", "s3:*", "*")},
		},
	} {
		for _, statements := range policies {
			got := identityPolicy(t, statements...).Warnings()
			if len(got) != want || want == 1 && !strings.HasPrefix(got[0], `statement 1: "arn:aws:s3:::b/*" matches objects only; add "arn:aws:s3:::b"`) {
				t.Errorf("%s: %q, want %d", statements, got, want)
			}
		}
	}
}

func TestVisibleBuckets(t *testing.T) {
	s := newService(t, map[string]string{"alice-home": "usr-owner", "logs": "usr-owner", "media": "usr-owner", "mine": "usr-alice", "more": "usr-alice"})
	p := func(statements ...string) policy.Policy { return identityPolicy(t, statements...) }
	all := p(grant("Allow", "s3:*", "*"))
	for _, c := range []struct {
		who  policy.Subject
		want string
	}{
		{alice, "mine more"},
		{scoped(alice, all), "mine more"},
		{scoped(alice, p(grant("Allow", "s3:*", "mine logs"))), "mine"},
		{holding(all), "alice-home logs media mine more"},
		{holding(p(grant("Allow", "s3:GetObject", "logs/2026/* ${aws:username}-*/* ${jwt:sub}*"), grant("Allow", "kms:*", "*"))), "alice-home logs mine more"},
		{holding(all, p(grant("Deny", "s3:*", "logs more"))), "alice-home media mine"},
		{holding(p(`"Effect":"Allow","Action":"s3:*","NotResource":["arn:aws:s3:::logs","arn:aws:s3:::media/*"]`)), "alice-home mine more"},
		{inSession(scoped(holding(all), p(grant("Allow", "s3:*", "m*"))), p(grant("Allow", "s3:*", "media/* logs")), nil), "media"},
	} {
		want := strings.Fields(c.want)
		for offset := range 2 {
			page, total, err := s.NewJudge(t.Context()).Buckets(t.Context(), c.who, metadata.BucketQuery{Offset: offset, Limit: 10})
			if err != nil || total != len(want) || !slices.EqualFunc(page, want[offset:], func(b metadata.Bucket, name string) bool { return b.Name == name }) {
				t.Errorf("from %d: %v of %d, %v; want %s", offset, page, total, err, c.want)
			}
		}
	}
}

func TestOrdinaryCheckDoesNotAllocate(t *testing.T) {
	j, b := newAuthorizer(), bucketWith(nil)
	if n := testing.AllocsPerRun(100, func() {
		if err := j.Check(owner, getObject, b, "key"); err != nil {
			t.Fatal(err)
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func FuzzParseIdentity(f *testing.F) {
	f.Add(policyOf(grant("Allow", "s3:* kms:* admin:*", "b b/${jwt:sub}/*")+when("StringLike", "jwt:sub", `"${aws:username}*"`)), "a/b")
	f.Add(policyOf(`"Effect":"Deny","NotAction":"kms:*","NotResource":"arn:aws:kms:r:1:key/*"`, grant("Allow", "*", "?/*")), "key")
	f.Add(policyOf(`"Effect":"Allow","Action":"admin:ViewCluster"`+when("Null", "s3:ExistingObjectTag/a", "true")), "")
	f.Fuzz(func(t *testing.T, document []byte, key string) {
		if len(document) > 20<<10 {
			return
		}
		frugal.Check(t, len(document), frugalPolicy, func() { _, _ = policy.ParseIdentity(document) })
		p, err := policy.ParseIdentity(document)
		if err != nil {
			if !errors.As(err, new(*policy.Error)) {
				t.Fatalf("%q: %v", document, err)
			}
			return
		}
		if len(p) == 0 {
			t.Fatalf("%q has no statements", document)
		}
		p.Warnings()
		completed, _ := policy.CompleteListing(document)
		if _, err := policy.ParseIdentity(completed); err != nil {
			t.Fatalf("%q was completed to %q: %v", document, completed, err)
		}
		claims := map[string]string{"sub": key}
		holder, stranger := inSession(holding(p), nil, claims), inSession(alice, p, claims)
		holder.Sees(policy.NewEffort(), "b", false)
		for _, do := range []policy.Action{policy.GetObject, policy.ListObjects, policy.DeleteObject} {
			if err := authorize(nil, holder, do, key); err != nil && !errors.Is(err, object.ErrDenied) && !errors.Is(err, object.ErrTooCostly) {
				t.Fatalf("%q: %v", document, err)
			}
			if authorize(nil, stranger, do, key) == nil {
				t.Fatalf("%q grants access as a session policy", document)
			}
		}
	})
}
