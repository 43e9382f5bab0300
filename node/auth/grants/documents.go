package grants

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
)

// deletedSuffix is added to the name in a grant that has ended. No user ID has a space.
const deletedSuffix = " (deleted)"

// ending rewrites the documents that grant access to deleted users. It returns any other document unchanged.
type ending struct {
	user      string   // the ID of the deleted user, or "" for every user that is not in remaining
	remaining []string // the IDs of the users that keep their grants
}

// setting rewrites the stored form of a bucket policy or ACL of either API.
func (e ending) setting(s metadata.Setting, stored []byte) ([]byte, error) {
	ofS3 := stored[0] == metadata.LaterForm || stored[0] == metadata.PolicyForm
	switch {
	case ofS3 && s == metadata.SettingACL: // it can only be public-read
		return stored, nil
	case ofS3:
		text, err := e.s3Policy(stored[1:])
		return slices.Concat(stored[:1], text), err
	case s == metadata.SettingACL:
		return field("acl", each(field("grantee", field("id", texts(e.id)))))(stored)
	}
	return field("statement", each(e.qingStorStatement))(stored)
}

func (e ending) qingStorStatement(statement []byte) ([]byte, error) {
	var s struct{ Effect string }
	if err := json.Unmarshal(statement, &s); err != nil || s.Effect != "allow" {
		return statement, err
	}
	return field("user", texts(e.id))(statement)
}

func (e ending) s3Policy(text []byte) ([]byte, error) {
	return field("Statement", each(e.s3Statement))(text)
}

// s3Statement rewrites the names that an Allow includes, or that a Deny exempts.
func (e ending) s3Statement(statement []byte) ([]byte, error) {
	var s struct{ Effect string }
	if err := json.Unmarshal(statement, &s); err != nil {
		return nil, err
	}
	allows := s.Effect == "Allow"
	return members(func(name string) edit {
		switch {
		case allows && strings.EqualFold(name, "Principal"), !allows && strings.EqualFold(name, "NotPrincipal"):
			return field("AWS", texts(e.id))
		case strings.EqualFold(name, "Condition"):
			return members(func(operator string) edit {
				if strings.Contains(operator, "Not") == allows {
					return nil
				}
				return members(func(key string) edit { return e.conditionValues(operator, key) })
			})
		}
		return nil
	})(statement)
}

// conditionValues returns the edit for the values of a condition key, or nil if they are not users.
func (e ending) conditionValues(operator, key string) edit {
	key = strings.ToLower(key)
	if key != "aws:username" && key != "aws:userid" && key != "aws:principalarn" || operator == "Null" {
		return nil
	}
	return texts(func(value string) string {
		id := withoutARN(value)
		if key == "aws:username" && !iam.IsUserID(strings.ToLower(id)) {
			id = iam.UserPrefix + id
		}
		wildcards := strings.Contains(operator, "Like") || strings.Contains(operator, "Arn")
		if wildcards && strings.ContainsAny(id, "*?") || strings.Contains(id, "${") {
			return value // a rule for many users
		}
		if e.ends(id, strings.Contains(operator, "IgnoreCase")) {
			return value + deletedSuffix
		}
		return value
	})
}

// id rewrites a user ID or the ARN of a user.
func (e ending) id(value string) string {
	if e.ends(withoutARN(value), false) {
		return value + deletedSuffix
	}
	return value
}

func withoutARN(value string) string {
	if rest, ok := strings.CutPrefix(value, "arn:aws:iam::"); ok {
		_, id, _ := strings.Cut(rest, ":user/")
		return id
	}
	return value
}

// ends reports whether a text is the ID of a deleted user, and of no other.
func (e ending) ends(id string, ignoreCase bool) bool {
	is := func(user string) bool { return user == id || ignoreCase && strings.EqualFold(user, id) }
	if e.user != "" && !is(e.user) {
		return false
	}
	return iam.IsUserID(strings.ToLower(id)) && !strings.HasSuffix(id, deletedSuffix) && !slices.ContainsFunc(e.remaining, is)
}
