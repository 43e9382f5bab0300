package mc

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

func (c *client) updateGroup(ctx context.Context, group string, members []string, remove bool) error {
	return c.admin(ctx, adminRequest{method: http.MethodPut, route: "update-group-members", body: fields{"group": group, "members": members, "isRemove": remove}})
}

func groupAdd(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		group, members := operands[0], operands[1:]
		err := c.updateGroup(ctx, group, members, false)
		if err == nil {
			s.printf(fields{"groupName": group, "members": members}, "Added members `%s` to group `%s` successfully.", strings.Join(members, ","), group)
		}
		return err
	})
}

// groupRemove removes members or, if none are named, an empty group.
func groupRemove(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		group, members := operands[0], operands[1:]
		if err := c.updateGroup(ctx, group, members, true); err != nil {
			return err
		}
		if len(members) == 0 {
			s.printf(fields{"groupName": group}, "Removed group %s successfully.", group)
		} else {
			s.printf(fields{"groupName": group, "members": members}, "Removed members {%s} from group %s successfully.", strings.Join(members, ","), group)
		}
		return nil
	})
}

// groupSetStatus makes the command that sets a group to "enabled" or "disabled".
func groupSetStatus(status string) func(*session, flagSet) action {
	return func(s *session, _ flagSet) action {
		return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
			err := c.admin(ctx, adminRequest{method: http.MethodPut, route: "set-group-status", query: url.Values{"group": operands, "status": {status}}})
			if err == nil {
				s.printf(fields{"groupName": operands[0], "groupStatus": status}, "Group `%s` is %s.", operands[0], status)
			}
			return err
		})
	}
}

func groupShow(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		var g struct {
			Status, Policy string
			Members        []string
		}
		err := c.admin(ctx, adminRequest{method: http.MethodGet, route: "group", query: url.Values{"group": operands}, result: &g})
		if err == nil {
			s.printLines(fields{"groupName": operands[0], "groupStatus": g.Status, "groupPolicy": g.Policy, "members": g.Members},
				"Group: "+operands[0], "Status: "+g.Status, "Policy: "+g.Policy, "Members: "+strings.Join(g.Members, ","))
		}
		return err
	})
}

func groupList(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, _ []string) error {
		var groups []string
		err := c.admin(ctx, adminRequest{method: http.MethodGet, route: "groups", result: &groups})
		if err == nil {
			slices.Sort(groups)
			s.printLines(fields{"groups": groups}, groups...)
		}
		return err
	})
}
