package qingstor

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// Bounds of a policy.
const (
	maxStatements    = 100
	maxStatementSize = 2048
	maxStatementID   = 100
	maxPolicyUsers   = 300
	maxPolicyActions = 500
)

type policyDocument struct {
	Statements []statement `json:"statement"`
}

type statement struct {
	ID        string     `json:"id"`
	User      texts      `json:"user"`
	Action    texts      `json:"action"`
	Effect    string     `json:"effect"`
	Resource  texts      `json:"resource,omitempty"`
	Condition *condition `json:"condition,omitempty"`
}

// condition holds if all its parts do.
type condition struct {
	StringLike    *refererIn `json:"string_like,omitempty"`
	StringNotLike *refererIn `json:"string_not_like,omitempty"`
	IPAddress     *sourceIn  `json:"ip_address,omitempty"`
	NotIPAddress  *sourceIn  `json:"not_ip_address,omitempty"`
	IsNull        *isNull    `json:"is_null,omitempty"`
}

type refererIn struct {
	Referer texts `json:"Referer"`
}

type sourceIn struct {
	SourceIP texts `json:"source_ip"`
}

type isNull struct {
	Referer *bool `json:"Referer"`
}

// texts is a list of strings that clients may give as one string. It is always
// written as a list, because clients read nothing else.
type texts []string

func (t *texts) UnmarshalJSON(b []byte) error {
	if len(b) > 0 && b[0] == '"' {
		*t = texts{""}
		return json.Unmarshal(b, &(*t)[0])
	}
	return json.Unmarshal(b, (*[]string)(t))
}

func (t texts) size() (n int) {
	for _, s := range t {
		n += len(s)
	}
	return n
}

// policyActions are the names of actions in policies, old and new.
var policyActions = map[string]policy.Actions{
	"get_bucket_stats": policy.Of(policy.ReadStats),
	"head_bucket":      policy.Of(policy.HeadBucket),
	"list_objects":     policy.Of(policy.ListObjects, policy.ListVersions),

	"get_object":    policy.Of(policy.GetObject, policy.ReadAttributes, policy.ReadTags),
	"head_object":   policy.Of(policy.HeadObject),
	"create_object": policy.Of(policy.CreateObject, policy.MoveObject, policy.FetchObject, policy.WriteTags),
	"delete_object": policy.Of(policy.DeleteObject),

	"initiate_multipart_upload": policy.Of(policy.CreateUpload), "initiate_multipart": policy.Of(policy.CreateUpload),
	"upload_object_part": policy.Of(policy.UploadPart), "upload_multipart": policy.Of(policy.UploadPart),
	"list_object_parts": policy.Of(policy.ListParts), "list_multipart": policy.Of(policy.ListParts),
	"complete_multipart_upload": policy.Of(policy.CompleteUpload), "complete_multipart": policy.Of(policy.CompleteUpload),
	"abort_multipart_upload": policy.Of(policy.AbortUpload), "abort_multipart": policy.Of(policy.AbortUpload),
}

// Settings parses the stored settings of buckets, in the format of the QingStor API.
type Settings struct{}

// Policy implements object.Settings.
func (Settings) Policy(document []byte) (policy.Policy, error) {
	p, err := readStored[policyDocument](document)
	if err != nil {
		return nil, err
	}
	read := make(policy.Policy, len(p.Statements))
	for i, s := range p.Statements {
		read[i] = policy.Statement{Index: i, Sid: s.ID, Users: s.User, Allow: s.Effect == "allow", Resources: s.Resource, Condition: s.Condition.read()}
		for _, name := range s.Action {
			read[i].Actions |= policyActions[name]
		}
	}
	return read, nil
}

func (c *condition) read() policy.Condition {
	if c == nil {
		return nil
	}
	read := policy.Origin{}
	if c.StringLike != nil {
		read.Referers = c.StringLike.Referer
	}
	if c.StringNotLike != nil {
		read.NotReferers = c.StringNotLike.Referer
	}
	if c.IPAddress != nil {
		read.Networks = c.IPAddress.networks()
	}
	if c.NotIPAddress != nil {
		read.NotNetworks = c.NotIPAddress.networks()
	}
	if c.IsNull != nil {
		read.NoReferer = c.IsNull.Referer
	}
	return read
}

// networks returns the parsed networks. They were validated when the policy was set.
func (in *sourceIn) networks() []netip.Prefix {
	networks := make([]netip.Prefix, 0, len(in.SourceIP))
	for _, text := range in.SourceIP {
		if network, err := front.ParseNetwork(text); err == nil {
			networks = append(networks, network)
		}
	}
	return networks
}

func (t texts) has(test func(string) bool) bool { return slices.ContainsFunc(t, test) }

func isBucketAction(action string) bool {
	return action == "list_objects" || action == "head_bucket" || action == "get_bucket_stats"
}

func isAction(action string) bool { return policyActions[action] != 0 }

func checkPolicy(c *call, text []byte) (any, error) {
	p, err := readBody[policyDocument](text)
	if err != nil {
		return nil, err
	}
	if len(p.Statements) == 0 || len(p.Statements) > maxStatements {
		return nil, object.Refuse(errInvalidRequest, "A policy must have 1 to %d statements", maxStatements)
	}
	if err := checkPolicyFields(text); err != nil {
		return nil, err
	}
	ids := map[string]bool{}
	for i, s := range p.Statements {
		if why := s.wrong(c.bucket.Name); why != "" {
			return nil, object.Refuse(errInvalidRequest, "Statement %d: %s", i+1, why)
		}
		if ids[s.ID] {
			return nil, object.Refuse(errInvalidRequest, "Two statements have the id %q", s.ID)
		}
		ids[s.ID] = true
	}
	return p, nil
}

// checkPolicyFields refuses repeated fields, and unknown ones in a statement. Other documents
// ignore them, but a misspelled condition would grant access that it was meant to restrict.
func checkPolicyFields(text []byte) error {
	const conditionDepth = 4
	if field := strictjson.RepeatedField(text, conditionDepth); field != "" {
		return object.Refuse(errInvalidRequest, "The field %.100q appears twice in one object", field)
	}
	var p struct{ Statement []json.RawMessage }
	if err := parseJSON(text, &p); err != nil {
		return err
	}
	for i, raw := range p.Statement {
		if err := strictjson.DecodeFirst(raw, new(statement)); err != nil {
			return object.Refuse(errInvalidRequest, "Statement %d: %s", i+1, strictjson.Field(err))
		}
	}
	return nil
}

// wrong says what is wrong with a statement, "" for nothing.
func (s statement) wrong(bucket string) string {
	b, err := json.Marshal(s)
	unknown := slices.IndexFunc(s.Action, func(a string) bool { return !isAction(a) })
	foreign := slices.IndexFunc(s.Resource, func(r string) bool { return !validResource(r, bucket) })
	switch {
	case err != nil || len(b) > maxStatementSize:
		return "it is too long"
	case s.ID == "" || len(s.ID) > maxStatementID:
		return "an id of 1 to 100 characters is required"
	case s.Effect != "allow" && s.Effect != "deny":
		return "the effect must be allow or deny"
	case len(s.User) == 0 || s.User.size() > maxPolicyUsers:
		return "user is required and can have at most 300 characters in total"
	case s.User.has(func(u string) bool {
		return u != "*" && !strings.HasPrefix(u, "usr-") && !strings.HasPrefix(u, "user-")
	}):
		return "a user must be a user ID (usr-...) or *"
	case len(s.Action) == 0 || s.Action.size() > maxPolicyActions:
		return "action is required and can have at most 500 characters in total"
	case unknown >= 0:
		return fmt.Sprintf("unknown action %.100q", s.Action[unknown])
	case foreign >= 0:
		return fmt.Sprintf("invalid resource %.100q: use %s or %[2]s/<pattern>", s.Resource[foreign], bucket)
	case len(s.Resource) == 0 && s.Action.has(func(a string) bool { return !isBucketAction(a) }):
		return "an action on objects needs a resource"
	case s.Effect == "deny" && !s.Action.has(isBucketAction) && !s.Resource.has(func(r string) bool { return r != bucket }):
		return fmt.Sprintf("the resource %s matches no object, so nothing would be denied: use %[1]s/*", bucket)
	}
	return s.Condition.wrong()
}

func validResource(r, bucket string) bool {
	name, pattern, slash := strings.Cut(r, "/")
	return name == bucket && slash == (pattern != "")
}

func (c *condition) wrong() string {
	if c == nil {
		return ""
	}
	for _, in := range []*refererIn{c.StringLike, c.StringNotLike} {
		if in != nil && len(in.Referer) == 0 {
			return "a condition on strings needs a Referer"
		}
	}
	for _, in := range []*sourceIn{c.IPAddress, c.NotIPAddress} {
		if in != nil && (len(in.SourceIP) == 0 || in.SourceIP.has(func(s string) bool { _, err := front.ParseNetwork(s); return err != nil })) {
			return "a condition on addresses needs a source_ip of networks such as 10.0.0.0/8"
		}
	}
	if c.IsNull != nil && c.IsNull.Referer == nil {
		return "is_null needs a Referer"
	}
	return ""
}
