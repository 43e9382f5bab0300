package mc

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
)

// userInfo is a user as the server describes it.
type userInfo struct {
	Status   string   `json:"status"`
	Policies string   `json:"policyName"` // separated by commas
	Groups   []string `json:"memberOf"`
}

func (u userInfo) fields(name string) fields {
	groups := []fields{}
	for _, group := range u.Groups {
		groups = append(groups, fields{"name": group})
	}
	return fields{"accessKey": name, "userStatus": u.Status, "policyName": u.Policies, "memberOf": groups}
}

func userAdd(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		given := slices.Concat(operands, make([]string, 2))
		if err := s.readKey([]*string{&given[0], &given[1]}[len(operands):]); err != nil {
			return err
		}
		name, secret := given[0], given[1]
		if name == "" || secret == "" {
			return errors.New("give the user's name and secret as arguments, or as two lines in a pipe")
		}
		err := c.admin(ctx, adminRequest{
			method: http.MethodPut, route: "add-user", query: url.Values{"accessKey": {name}},
			body: fields{"secretKey": secret, "status": "enabled"}, encryptedBody: true,
		})
		if err == nil {
			s.printf(fields{"accessKey": name, "userStatus": "enabled"}, "Added user `%s` successfully.", name)
		}
		return err
	})
}

func userRemove(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		err := c.admin(ctx, adminRequest{method: http.MethodDelete, route: "remove-user", query: url.Values{"accessKey": operands}})
		if err == nil {
			s.printf(fields{"accessKey": operands[0]}, "Removed user `%s` successfully.", operands[0])
		}
		return err
	})
}

// userSetStatus makes the command that sets a user to "enabled" or "disabled".
func userSetStatus(status string) func(*session, flagSet) action {
	return func(s *session, _ flagSet) action {
		return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
			err := c.admin(ctx, adminRequest{method: http.MethodPut, route: "set-user-status", query: url.Values{"accessKey": operands, "status": {status}}})
			if err == nil {
				s.printf(fields{"accessKey": operands[0], "userStatus": status}, "User `%s` is %s.", operands[0], status)
			}
			return err
		})
	}
}

func userShow(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		var u userInfo
		err := c.admin(ctx, adminRequest{method: http.MethodGet, route: "user-info", query: url.Values{"accessKey": operands}, result: &u})
		if err == nil {
			s.printLines(u.fields(operands[0]), "AccessKey: "+operands[0], "Status: "+u.Status, "PolicyName: "+u.Policies, "MemberOf: "+bracketed(u.Groups))
		}
		return err
	})
}

func userList(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, _ []string) error {
		var users map[string]userInfo
		if err := c.admin(ctx, adminRequest{method: http.MethodGet, route: "list-users", result: &users, encryptedResult: true}); err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(users)) {
			u := users[name]
			s.printf(u.fields(name), "%-9s  %-20s  %s", u.Status, name, u.Policies)
		}
		return nil
	})
}
