package policy_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/auth/policy"
)

func TestConditionsOnGroups(t *testing.T) {
	when := func(effect, operator, key string) string {
		return grant(effect, "s3:GetObject", "b/*") + when(operator, key, `["interns"]`)
	}
	read := grant("Allow", "s3:GetObject", "b/*")
	for _, c := range []struct {
		name                  string
		claims                map[string]string
		lists                 map[string][]string
		denies, allows, other bool // other: an Allow for those who are no interns applies
	}{
		{"a member", map[string]string{"sub": "s"}, map[string][]string{"groups": {"staff", "interns"}}, true, true, false},
		{"a member of other groups", map[string]string{"sub": "s"}, map[string][]string{"groups": {"staff"}}, false, false, true},
		{"a single group", map[string]string{"sub": "s", "groups": "interns"}, nil, true, true, false},
		{"a token without groups", map[string]string{"sub": "s"}, map[string][]string{"groups": nil}, false, false, true},
		{"a session that lacks the claim", map[string]string{"sub": "s"}, nil, true, false, false},
		{"an access key", nil, nil, false, false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			check := func(want bool, statements ...string) {
				t.Helper()
				who := inSession(holding(identityPolicy(t, statements...)), nil, c.claims)
				who.Identity.Lists = c.lists
				mustAllow(t, named("b"), who, policy.GetObject.Need(), "k", want)
			}
			check(!c.denies, read, when("Deny", "ForAnyValue:StringEquals", "jwt:groups"))
			check(c.allows, when("Allow", "ForAnyValue:StringEquals", "jwt:groups"))
			check(c.other, when("Allow", "StringNotEquals", "jwt:groups"))
		})
	}
	who := holding(identityPolicy(t, read, when("Deny", "ForAnyValue:StringEquals", "aws:groups")))
	mustAllow(t, named("b"), who, policy.GetObject.Need(), "k", true)
	who.Identity.Groups = []string{"interns", "staff"}
	mustAllow(t, named("b"), who, policy.GetObject.Need(), "k", false)
}

func TestThousandsOfNamedBucketsAreListed(t *testing.T) {
	var policies []policy.Policy
	for p := range 10 {
		var names []string
		for i := range 300 {
			names = append(names, fmt.Sprintf("bucket-%d-%d/*", p, i))
		}
		policies = append(policies, identityPolicy(t, grant("Allow", "s3:GetObject", strings.Join(names, " "))))
	}
	who, effort, seen := holding(policies...), policy.NewEffort(), 0
	sees := who.Visible()
	for i := range 4000 {
		if sees(effort, fmt.Sprintf("bucket-%d-%d", i%10, i/10), false) {
			seen++
		}
	}
	if seen != 3000 || effort.Err() != nil {
		t.Errorf("%d buckets are visible: %v", seen, effort.Err())
	}
}
