package oidc

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
)

// The range and default of a role's maximum session duration.
const (
	minMaxDuration     = 15 * time.Minute
	maxMaxDuration     = 12 * time.Hour
	defaultMaxDuration = time.Hour
)

// RoleSpec is what an operator says about a role.
type RoleSpec struct {
	Name, Provider   string
	Rules            []metadata.TrustRule
	Policies, Groups []string
	MaxDuration      time.Duration // 0 means the default
}

// BuildRole validates a role and returns the row to store.
func BuildRole(spec RoleSpec) (metadata.User, error) {
	if err := iam.CheckName("role", spec.Name); err != nil {
		return metadata.User{}, err
	}
	role, err := iam.BuildUser(iam.UserSpec{Name: spec.Name, Restricted: true, Policies: spec.Policies, Groups: spec.Groups})
	if err != nil {
		return metadata.User{}, err
	}
	if role.Trust, err = BuildTrust(spec.Provider, spec.Rules, spec.MaxDuration); err != nil {
		return metadata.User{}, err
	}
	return role, role.Validate()
}

// BuildTrust validates the trust settings of a role. A maxDuration of 0 means the default.
func BuildTrust(provider string, rules []metadata.TrustRule, maxDuration time.Duration) (metadata.Trust, error) {
	if err := iam.CheckName("provider", provider); err != nil {
		return metadata.Trust{}, err
	}
	maxDuration = cmp.Or(maxDuration, defaultMaxDuration)
	if maxDuration < minMaxDuration || maxDuration > maxMaxDuration || maxDuration%time.Second != 0 {
		return metadata.Trust{}, invalid("the maximum session duration must be whole seconds from 15m to 12h, not %s", maxDuration)
	}
	if len(rules) == 0 {
		return metadata.Trust{}, invalid("a role needs at least one trust rule")
	}
	for i, rule := range rules {
		if len(rule) == 0 {
			return metadata.Trust{}, invalid("trust rule %d is empty; it needs at least one claim, such as sub", i+1)
		}
		for _, claim := range slices.Sorted(maps.Keys(rule)) {
			if err := checkClaimName(claim); err != nil {
				return metadata.Trust{}, err
			}
			if !printable(rule[claim]) {
				return metadata.Trust{}, invalid("the pattern for the claim %q in trust rule %d %s", claim, i+1, printableRule)
			}
		}
	}
	return metadata.Trust{Provider: provider, Rules: metadata.NewTrustRules(rules...), MaxDuration: maxDuration}, nil
}

// trusting returns the enabled roles that trust the claims.
func trusting(effort *policy.Effort, roles []metadata.User, c claims) (matching []metadata.User) {
	for _, role := range roles {
		if !role.Disabled && trusts(effort, role, c) {
			matching = append(matching, role)
		}
	}
	return matching
}

// trusts reports whether the claims match all patterns of one of the role's rules.
func trusts(effort *policy.Effort, role metadata.User, c claims) bool {
	return slices.ContainsFunc(role.Trust.Rules.List(), func(rule metadata.TrustRule) bool {
		for claim, pattern := range rule {
			if !c.matches(effort, claim, pattern) {
				return false
			}
		}
		return len(rule) > 0
	})
}

// ruleClaims returns the sorted names of the claims that the rules of the enabled roles test.
func ruleClaims(roles []metadata.User) (names []string) {
	for _, role := range roles {
		if role.Disabled {
			continue
		}
		for _, rule := range role.Trust.Rules.List() {
			names = slices.AppendSeq(names, maps.Keys(rule))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// requestedRoles returns the role with a name, if it exists, or all roles if the name is empty.
func requestedRoles(roles []metadata.User, name string) []metadata.User {
	if name == "" {
		return roles
	}
	if i := slices.IndexFunc(roles, func(role metadata.User) bool { return role.Name == name }); i >= 0 {
		return roles[i : i+1]
	}
	return nil
}
