package iam

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/metadata"
)

// Group is a group of users. Its policies apply to each member.
type Group struct {
	Name     string
	Policies []string
	Members  []string // user IDs
}

// CreateGroup creates a group without members.
func (s *Service) CreateGroup(ctx context.Context, name string, policies []string) error {
	g := metadata.UserGroup{Name: name, Policies: metadata.NewNames(policies...), Created: time.Now()}
	if err := cmp.Or(CheckName("group", name), checkNames("policy", g.Policies)); err != nil {
		return err
	}
	return s.Registry.CreateUserGroup(ctx, g)
}

// Groups returns all groups, by name.
func (s *Service) Groups(ctx context.Context) (all []Group, err error) {
	groups, err := s.Registry.UserGroups(ctx)
	if err != nil {
		return nil, err
	}
	users, err := s.Registry.Users(ctx)
	if err != nil {
		return nil, err
	}
	members := invert(users, func(u metadata.User) (string, metadata.Names) { return u.ID, u.Groups })
	for _, g := range groups {
		all = append(all, Group{Name: g.Name, Policies: g.Policies.List(), Members: members[g.Name]})
	}
	return all, nil
}

// DeleteGroup deletes a group. The registry refuses that while it has members.
func (s *Service) DeleteGroup(ctx context.Context, name string) error {
	if err := CheckName("group", name); err != nil {
		return err
	}
	return s.Registry.DeleteUserGroup(ctx, name)
}

// AddToGroup adds a user to a group, unless it is a member already.
func (s *Service) AddToGroup(ctx context.Context, group, userID string) error {
	return s.UpdateUser(ctx, userID, func(u *metadata.User) error {
		u.Groups = u.Groups.With(group)
		return checkNames("group", u.Groups)
	})
}

// RemoveFromGroup removes a user from a group. It is an error if the user is not a member.
func (s *Service) RemoveFromGroup(ctx context.Context, group, userID string) error {
	return s.UpdateUser(ctx, userID, func(u *metadata.User) error {
		if !u.Groups.Has(group) {
			return refused("user %q is not a member of group %.100q", userID, group)
		}
		u.Groups = u.Groups.Without(group)
		return nil
	})
}

// updateGroup is UpdateUser for a group.
func (s *Service) updateGroup(ctx context.Context, name string, change func(*metadata.UserGroup) error) error {
	for {
		was, err := s.Registry.UserGroup(ctx, name)
		if err != nil {
			return err
		}
		g := was
		if err := change(&g); err != nil || g == was {
			return err
		}
		if err := s.Registry.ChangeUserGroup(ctx, was, g); !errors.Is(err, metadata.ErrAccessChanged) {
			return err
		}
	}
}
