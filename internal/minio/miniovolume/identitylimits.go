package miniovolume

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// leaveOutDependents leaves out every identity that might get more permissions than it had in MinIO:
// because a file that could have limited it is lost, or because the configuration disabled it.
// The exporter does this, not the importer, so that the archive is safe for every release.
func (s *identitySet) leaveOutDependents(config serverConfig) {
	s.findLostGroups()
	var allUsers error
	if len(s.groups.bad) > 0 { // so far, only the groups whose members are unknown
		allUsers = fmt.Errorf("it may be a member of the group %.100q, which cannot be read and may have limited it", slices.Min(slices.Collect(maps.Keys(s.groups.bad))))
	}
	if config.usesLDAP() {
		allUsers = errors.New("MinIO is configured for LDAP, which replaces its own users")
	}

	byGroup := map[string]error{}
	for _, name := range slices.Sorted(maps.Keys(s.groups.good)) {
		if err := s.checkMapping(s.groupPolicies, name); err != nil {
			for _, member := range s.groups.good[name].Members {
				byGroup[member] = fmt.Errorf("its group %.100q was skipped", name)
			}
			s.groups.leaveOut(name, err)
		}
	}
	for name := range s.users.good {
		for _, err := range []error{s.checkMapping(s.userPolicies, name), byGroup[name], allUsers} {
			if err != nil {
				s.users.leaveOut(name, err)
				break
			}
		}
	}
	for name, a := range s.accounts.good {
		if err := s.checkAccount(a, config); err != nil {
			s.accounts.leaveOut(name, err)
		}
	}

	// The importer would report these mappings as those of LDAP identities.
	maps.DeleteFunc(s.userPolicies.good, func(name string, _ mappingEntry) bool { return s.users.bad[name] != nil })
	maps.DeleteFunc(s.groupPolicies.good, func(name string, _ mappingEntry) bool { return s.groups.bad[name] != nil })
}

// findLostGroups marks a group as bad if only its mapping is left, and that may deny something.
// LDAP groups have only a mapping too; their names are distinguished names, such as cn=staff.
func (s *identitySet) findLostGroups() {
	for _, name := range slices.Concat(slices.Collect(maps.Keys(s.groupPolicies.good)), slices.Collect(maps.Keys(s.groupPolicies.bad))) {
		if _, exists := s.groups.good[name]; exists || s.groups.bad[name] != nil || strings.Contains(name, "=") {
			continue
		}
		denies := func(policy string) bool { return mayDeny(s.policies.good[policy]) }
		if s.groupPolicies.bad[name] != nil || slices.ContainsFunc(s.groupPolicies.good[name].names(), denies) {
			s.groups.bad[name] = errors.New("it has policies, but its list of members is missing")
		}
	}
}

// mayDeny reports whether a policy is missing, or has a statement other than an Allow.
func mayDeny(document json.RawMessage) bool {
	type statement struct{ Effect string }
	var policy struct{ Statement []statement }
	return json.Unmarshal(document, &policy) != nil || slices.ContainsFunc(policy.Statement, func(s statement) bool { return s.Effect != "Allow" })
}

// checkMapping returns an error unless all policies of a user or group are known. MinIO does not
// delete a policy and keep it attached, so a missing policy counts as lost.
func (s *identitySet) checkMapping(mappings entries[mappingEntry], name string) error {
	if err := mappings.bad[name]; err != nil {
		return fmt.Errorf("its list of policies cannot be read: %w", err)
	}
	for _, policy := range mappings.good[name].names() {
		if s.policies.good[policy] == nil {
			return fmt.Errorf("its policy %.100q is missing or cannot be read, and may have limited it", policy)
		}
	}
	return nil
}

func (s *identitySet) checkAccount(a accountEntry, config serverConfig) error {
	_, ofUser := s.users.good[a.Parent]
	switch {
	case s.users.bad[a.Parent] != nil:
		return fmt.Errorf("its user %.100q was skipped", a.Parent)
	case len(a.Claims) > 1: // an external identity, which the importer skips and names
		return nil
	case !ofUser && config.rootDisabled():
		return fmt.Errorf("its user %.100q is not among MinIO's users, and MinIO's root access is off", a.Parent)
	}
	for _, group := range a.groups {
		if !slices.Contains(s.groups.good[group].Members, a.Parent) {
			return fmt.Errorf("it has the policies of the group %.100q, but its user does not", group)
		}
	}
	return nil
}
