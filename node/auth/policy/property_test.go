package policy_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

func oneOf[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

// randomStatement has no Principal. Its few names overlap often with those of the probes.
func randomStatement(r *rand.Rand, effect string) string {
	s := grant(effect,
		oneOf(r, "s3:*", "*", "s3:Get*", "s3:GetObject", "s3:GetObjectAttributes", "s3:*Object", "s3:List*", "s3:Put* s3:CreateBucket", "s3:*Bucket*"),
		oneOf(r, "*", "b b/*", "b", "b/*", "b/a/*", "b/?/k", "b/${aws:username}/*", "b/${jwt:sub}/* b"))
	for _, field := range []string{"Action", "Resource"} {
		if r.IntN(8) == 0 {
			s = strings.Replace(s, `"`+field, `"Not`+field, 1)
		}
	}
	return s + oneOf(r, "", "", "", "", when("StringLike", "s3:prefix", `"a/*"`), when("StringNotLike", "s3:prefix", `"${jwt:sub}/*"`),
		when("Bool", "aws:SecureTransport", "true"), when("StringNotEquals", "s3:ExistingObjectTag/k", `"v"`))
}

func randomStatements(r *rand.Rand) (statements []string) {
	for range 1 + r.IntN(3) {
		statements = append(statements, randomStatement(r, oneOf(r, "Allow", "Allow", "Allow", "Deny")))
	}
	return statements
}

// setup is all the policies that apply to a caller, as statements.
type setup struct {
	user                   string
	restricted             bool
	bucket, scope, session []string
	policies               [][]string
}

func randomSetup(r *rand.Rand) setup {
	s := setup{user: oneOf(r, "usr-owner", "usr-alice"), restricted: r.IntN(2) == 0}
	for _, layer := range []*[]string{&s.bucket, &s.scope, &s.session} {
		if r.IntN(3) == 0 {
			*layer = randomStatements(r)
		}
	}
	for i := range s.bucket {
		s.bucket[i] += `,"Principal":{"AWS":"` + oneOf(r, "*", "usr-alice") + `"}`
	}
	for range r.IntN(3) {
		s.policies = append(s.policies, randomStatements(r))
	}
	return s
}

func (s setup) subject(t *testing.T) policy.Subject {
	parse := func(statements []string) policy.Policy {
		if statements == nil {
			return nil
		}
		return identityPolicy(t, statements...)
	}
	id := &policy.Identity{Restricted: s.restricted, Scope: parse(s.scope), Session: parse(s.session), Claims: map[string]string{"sub": "a"}}
	for _, statements := range s.policies {
		id.Policies = append(id.Policies, policy.NamedPolicy{Policy: parse(statements)})
	}
	return policy.Subject{User: s.user, Identity: id}
}

var (
	probeKeys  = []string{"a/k", "usr-alice/k", "other"}
	probeNeeds = []policy.Need{
		getObject, policy.CreateObject.Need().UnlessDenied(policy.S3PutObjectTagging), policy.DeleteObject.Need(), policy.ListObjects.Need(),
		policy.HeadBucket.Need(), policy.CreateBucket.Need(), policy.ListBuckets.Need(), manage(policy.S3PutBucketPolicy), manage(policy.S3DeleteBucket),
		policy.Needs(policy.ReadAttributes, policy.S3GetObjectAttributes, policy.S3GetObject),
	}
)

// results says for each of a fixed list of requests whether it is allowed. The last is whether ListBuckets shows the bucket.
func (s setup) results(t *testing.T, who policy.Subject) (allowed []bool) {
	b, j := bucketWith(nil), newAuthorizer()
	if s.bucket != nil {
		b.Policy = policy.Encode(policyOf(s.bucket...))
	}
	for _, need := range probeNeeds {
		for i, key := range probeKeys {
			who, b := with(who, policy.KeyPrefix, key), b
			if who.Secure = i == 0; need.Action == policy.CreateBucket {
				b = metadata.BucketPermissions{Bucket: metadata.Bucket{Name: "b"}}
			}
			err := j.Check(who, need, b, key)
			if err != nil && !errors.Is(err, object.ErrDenied) {
				t.Fatalf("%+v: %v", s, err)
			}
			allowed = append(allowed, err == nil)
		}
	}
	return append(allowed, who.Sees(policy.NewEffort(), "b", who.User == b.Owner))
}

// narrowings returns the setups that have one more Deny, scope or session policy.
func (s setup) narrowings(r *rand.Rand) []setup {
	deny := randomStatement(r, "Deny")
	limit := func(statements []string) []string {
		if statements == nil {
			return randomStatements(r)
		}
		return slices.Insert(slices.Clone(statements), r.IntN(len(statements)+1), deny)
	}
	all := slices.Repeat([]setup{s}, 4)
	all[0].bucket = append(slices.Clone(s.bucket), deny+`,"Principal":"*"`)
	all[1].policies = slices.Insert(slices.Clone(s.policies), r.IntN(len(s.policies)+1), []string{deny})
	all[2].scope, all[3].session = limit(s.scope), limit(s.session)
	return all
}

func TestDenyOrLimitNeverAllowsMore(t *testing.T) {
	r, more := testrand.New(t), testrand.More(t)
	var kept, lost [4]int
	for round := 0; round < 400 || more(); round++ {
		s := randomSetup(r)
		before := s.results(t, s.subject(t))
		for kind, narrower := range s.narrowings(r) {
			for i, allowed := range narrower.results(t, narrower.subject(t)) {
				switch {
				case allowed && !before[i]:
					t.Fatalf("request %d is denied under\n%+v\nand allowed under\n%+v", i, s, narrower)
				case allowed:
					kept[kind]++
				case before[i]:
					lost[kind]++
				}
			}
		}
	}
	if slices.Contains(kept[:], 0) || slices.Contains(lost[:], 0) {
		t.Errorf("the random policies test too little: %v requests stayed allowed, and %v became denied", kept, lost)
	}
}

// The rules for an ordinary key are those of the released version, which tests/released compares.
func TestLimitsThatAllowEverythingChangeNothing(t *testing.T) {
	r, more := testrand.New(t), testrand.More(t)
	all := identityPolicy(t, grant("Allow", "*", "*"))
	for round := 0; round < 400 || more(); round++ {
		s := randomSetup(r)
		ordinary := user(s.user)
		want := s.results(t, ordinary)
		for _, who := range []policy.Subject{inSession(ordinary, nil, nil), inSession(scoped(ordinary, all), all, nil)} {
			if got := s.results(t, who); !slices.Equal(got, want) {
				t.Fatalf("%s under %s:\n%v with an Identity\n%v without", s.user, s.bucket, got, want)
			}
		}
	}
}
