package mc

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

func policyCreate(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		name := operands[0]
		text, err := readPolicyFile(operands[1])
		if err != nil {
			return err
		}
		err = c.admin(ctx, adminRequest{method: http.MethodPut, route: "add-canned-policy", query: url.Values{"name": {name}}, body: json.RawMessage(text)})
		if err == nil {
			s.printf(fields{"policy": name}, "Created policy `%s` successfully.", name)
		}
		return err
	})
}

func policyRemove(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		err := c.admin(ctx, adminRequest{method: http.MethodDelete, route: "remove-canned-policy", query: url.Values{"name": operands}})
		if err == nil {
			s.printf(fields{"policy": operands[0]}, "Removed policy `%s` successfully.", operands[0])
		}
		return err
	})
}

func policyShow(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		var info json.RawMessage
		err := c.admin(ctx, adminRequest{method: http.MethodGet, route: "info-canned-policy", query: url.Values{"name": operands, "v": {"2"}}, result: &info})
		if err != nil {
			return err
		}
		return s.printDocument(fields{"policy": operands[0], "policyInfo": info}, info)
	})
}

func policyList(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, _ []string) error {
		var policies map[string]json.RawMessage
		if err := c.admin(ctx, adminRequest{method: http.MethodGet, route: "list-canned-policies", result: &policies}); err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(policies)) {
			s.printLines(fields{"policy": name}, name)
		}
		return nil
	})
}

// grantee is the user or group that policies are attached to.
type grantee struct {
	kind string // "user" or "group"
	name string
}

// parseGrantee reads the operand of the older commands: user=NAME or group=NAME.
func parseGrantee(operand string) (grantee, error) {
	kind, name, _ := strings.Cut(operand, "=")
	if kind != "user" && kind != "group" || name == "" {
		return grantee{}, errors.New("the last argument must be user=NAME or group=NAME")
	}
	return grantee{kind, name}, nil
}

func (g grantee) String() string {
	if g.kind == "group" {
		return "Group: " + g.name
	}
	return "User: " + g.name
}

// attachment is the direction of a change: attach or detach.
type attachment struct{ route, field, done, preposition string }

var (
	attach = attachment{"idp/builtin/policy/attach", "policiesAttached", "Attached", "To"}
	detach = attachment{"idp/builtin/policy/detach", "policiesDetached", "Detached", "From"}
)

// withFlags is the command that takes POLICY... and --user or --group.
func (a attachment) withFlags(s *session, flags flagSet) action {
	var grantees []grantee
	for kind, names := range map[string]string{"user": "user u", "group": "group g"} {
		flags.each(names, func(name string) error {
			grantees = append(grantees, grantee{kind, name})
			return nil
		})
	}
	return s.adminAction(func(ctx context.Context, c *client, policies []string) error {
		if len(grantees) != 1 || grantees[0].name == "" {
			return errors.New("name one user with --user, or one group with --group")
		}
		return a.apply(ctx, s, c, policies, grantees[0])
	})
}

// withOperand is the older command that takes POLICY[,POLICY] and user=NAME or group=NAME.
func (a attachment) withOperand(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		g, err := parseGrantee(operands[1])
		if err != nil {
			return err
		}
		return a.apply(ctx, s, c, strings.Split(operands[0], ","), g)
	})
}

func (a attachment) apply(ctx context.Context, s *session, c *client, policies []string, g grantee) error {
	err := c.admin(ctx, adminRequest{method: http.MethodPost, route: a.route, body: fields{"policies": policies, g.kind: g.name}, encryptedBody: true})
	if err != nil && !hasCode(err, "XMinioAdminPolicyChangeAlreadyApplied") { // a set-up script runs at every start
		return err
	}
	s.printLines(fields{a.field: policies, g.kind: g.name}, a.done+" Policies: "+bracketed(policies), a.preposition+" "+g.String())
	return nil
}

// policySet replaces all policies of a user or group.
func policySet(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		g, err := parseGrantee(operands[1])
		if err != nil {
			return err
		}
		policies, isGroup := operands[0], g.kind == "group"
		err = c.admin(ctx, adminRequest{
			method: http.MethodPut, route: "set-user-or-group-policy",
			query: url.Values{"policyName": {policies}, "userOrGroup": {g.name}, "isGroup": {strconv.FormatBool(isGroup)}},
		})
		if err == nil {
			s.printf(fields{"policy": policies, "userOrGroup": g.name, "isGroup": isGroup}, "Policy `%s` is set on %s `%s`", policies, g.kind, g.name)
		}
		return err
	})
}
