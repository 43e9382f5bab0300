package minioadmin

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/minio/minioiam"
)

// attachment names policies, and either a user or a group, as the client does.
type attachment struct {
	Policies []string `json:"policies"`
	User     string   `json:"user"`
	Group    string   `json:"group"`

	detaches bool // the policies need not exist, as in MinIO
}

// changePolicies replaces the policies of a user or group in one step, so that an Allow never applies
// without a Deny of the same request. It returns the names that were added or removed.
func (c *call) changePolicies(ctx context.Context, a attachment, combine func(attached, named []string) []string) (changed []string, err error) {
	if (a.User == "") == (a.Group == "") || len(a.Policies) > metadata.MaxNames {
		return nil, refuse(invalidArgument, "Name either a user or a group, and at most %d policies.", metadata.MaxNames)
	}
	named := make([]string, len(a.Policies))
	for i, name := range a.Policies {
		if named[i], err = storedPolicy(name); err != nil {
			return nil, err
		}
		if a.detaches {
			continue
		}
		if err := c.requirePolicy(ctx, named[i]); err != nil {
			return nil, err
		}
	}
	c.note("policies", strings.Join(named, " "))
	c.note("user", a.User)
	c.note("group", a.Group)
	change := func(attached *metadata.Names) {
		was := *attached
		*attached = metadata.NewNames(combine(was.List(), named)...)
		changed = slices.DeleteFunc(slices.Concat(was.List(), attached.List()), func(name string) bool { return was.Has(name) == attached.Has(name) })
	}
	if a.User != "" {
		u, err := c.user(ctx, a.User)
		if err == nil {
			err = c.IAM.UpdateUser(ctx, u.ID, func(u *metadata.User) error { change(&u.Policies); return nil })
		}
		return shownPolicies(changed), err
	}
	for {
		was, err := c.group(ctx, a.Group)
		if err != nil {
			return nil, err
		}
		g := was
		if change(&g.Policies); g == was {
			return nil, nil
		}
		if err := c.IAM.Registry.ChangeUserGroup(ctx, was, g); !errors.Is(err, metadata.ErrAccessChanged) {
			return shownPolicies(changed), err
		}
	}
}

func (c *call) attach(ctx context.Context) (any, error) {
	return c.associate(ctx, attachment{}, "policiesAttached", func(attached, named []string) []string { return append(attached, named...) })
}

// detach also removes Partstore's built-in policy of the same name, which partctl may have attached.
// Otherwise, the client would report success while the access remains.
func (c *call) detach(ctx context.Context) (any, error) {
	return c.associate(ctx, attachment{detaches: true}, "policiesDetached", func(attached, named []string) []string {
		return slices.DeleteFunc(attached, func(name string) bool {
			return slices.Contains(named, name) || iam.IsBuiltIn(name) && slices.Contains(named, minioiam.PolicyName(name))
		})
	})
}

// associate serves attach and detach. The response lists the changed policies in field.
func (c *call) associate(ctx context.Context, a attachment, field string, combine func(attached, named []string) []string) (any, error) {
	if err := c.decode(&a); err != nil {
		return nil, err
	}
	if len(a.Policies) == 0 {
		return nil, refuse(invalidArgument, "Name at least one policy.")
	}
	changed, err := c.changePolicies(ctx, a, combine)
	if err == nil && len(changed) == 0 {
		err = refuse(alreadyApplied, "The specified policy change is already in effect. (Specified policy update has no net effect)")
	}
	return map[string]any{field: changed, "updatedAt": time.Now().UTC()}, err
}

// setPolicies replaces all policies. An empty list removes them.
func (c *call) setPolicies(ctx context.Context) (any, error) {
	isGroup, err := strconv.ParseBool(c.query.Get("isGroup"))
	if err != nil || !c.query.Has("policyName") {
		return nil, refuse(invalidArgument, "The parameter policyName is required, and isGroup must be true or false.")
	}
	a := attachment{User: c.query.Get("userOrGroup")}
	if isGroup {
		a.User, a.Group = "", a.User
	}
	for name := range strings.SplitSeq(c.query.Get("policyName"), ",") {
		if name = strings.TrimSpace(name); name != "" {
			a.Policies = append(a.Policies, name)
		}
	}
	_, err = c.changePolicies(ctx, a, func(attached, named []string) []string {
		return append(slices.DeleteFunc(attached, func(name string) bool { return name != disabledGroupPolicy }), named...)
	})
	return nil, err
}

// policyEntities lists the attachments of the named users, groups and policies, or of all policies.
func (c *call) policyEntities(ctx context.Context) (any, error) {
	policies, err := c.IAM.Policies(ctx)
	if err != nil {
		return nil, err
	}
	ofGroups := func(names []string) (mappings []map[string]any) {
		for _, name := range names {
			var attached []string
			for _, p := range policies {
				if slices.Contains(p.Groups, minioiam.GroupName(name)) {
					attached = append(attached, p.Name)
				}
			}
			if shown := shownPolicies(attached); len(shown) > 0 {
				mappings = append(mappings, map[string]any{"group": name, "policies": shown})
			}
		}
		return mappings
	}
	var ofUsers, ofPolicies []map[string]any
	for _, name := range c.query["user"] {
		if u, err := c.user(ctx, name); err == nil {
			ofUsers = append(ofUsers, map[string]any{"user": name, "policies": shownPolicies(u.Policies.List()), "memberOfMappings": ofGroups(u.Groups.List())})
		} else if !errors.Is(err, metadata.ErrUserNotFound) {
			return nil, err
		}
	}
	all := len(c.query["user"])+len(c.query["group"])+len(c.query["policy"]) == 0
	for _, p := range policies {
		name, users := shownPolicy(p.Name), slices.DeleteFunc(p.Users, func(id string) bool { return id == iam.Root })
		if name != disabledGroupPolicy && len(users)+len(p.Groups) > 0 && (all || slices.Contains(c.query["policy"], name)) {
			ofPolicies = append(ofPolicies, map[string]any{"policy": name, "users": mapped(users, c.userName), "groups": p.Groups})
		}
	}
	return map[string]any{"timestamp": time.Now().UTC(), "userMappings": ofUsers, "groupMappings": ofGroups(c.query["group"]), "policyMappings": ofPolicies}, nil
}
