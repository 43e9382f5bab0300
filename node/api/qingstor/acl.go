package qingstor

import (
	"cmp"
	"context"

	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// Bounds of an ACL.
const (
	maxGrants    = 100
	maxGrantName = 255
)

const allUsers = "QS_ALL_USERS"

type acl struct {
	Grants []aclGrant `json:"acl"`
}

type aclGrant struct {
	Grantee    grantee `json:"grantee"`
	Permission string  `json:"permission"`
}

type grantee struct {
	Type string `json:"type"`
	ID   string `json:"id,omitempty"`
	Name string `json:"name"`
}

// ACL implements object.Settings.
func (Settings) ACL(document []byte) (read object.ACL, err error) {
	l, err := readStored[acl](document)
	for _, g := range l.Grants {
		user := g.Grantee.ID
		switch {
		case g.Grantee.Type == "group":
			user = policy.Everybody
		case user == policy.Everybody:
			continue // a user of this name, and there is none
		}
		all := g.Permission == "FULL_CONTROL"
		read = append(read, object.Grant{User: user, Read: all || g.Permission == "READ", Write: all || g.Permission == "WRITE"})
	}
	return read, err
}

func checkACL(c *call, text []byte) (any, error) {
	sent, err := readSetting[aclAnswer](text) // clients send back what GET returned
	if err != nil {
		return nil, err
	}
	if sent.Owner.ID != "" && sent.Owner.ID != c.bucket.Owner {
		return nil, object.Refuse(errInvalidRequest, "An ACL cannot change the owner of a bucket")
	}
	l := acl{Grants: sent.Grants}
	if len(l.Grants) > maxGrants {
		return nil, object.Refuse(errInvalidRequest, "An ACL can have at most %d entries", maxGrants)
	}
	for i := range l.Grants {
		if err := l.Grants[i].check(); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// check validates one grant and fills in the grantee's name, which clients expect in every grant.
func (g *aclGrant) check() error {
	switch g.Permission {
	case "READ", "WRITE", "FULL_CONTROL":
	default:
		return object.Refuse(errInvalidRequest, "The permission must be READ, WRITE or FULL_CONTROL")
	}
	who := &g.Grantee
	switch {
	case len(who.ID) > maxGrantName || len(who.Name) > maxGrantName:
		return object.Refuse(errInvalidRequest, "The ID or name of a grantee is longer than %d bytes", maxGrantName)
	case who.Type == "group" && who.Name == allUsers:
		who.ID = ""
	case who.Type == "user" && who.ID != "":
		who.Name = cmp.Or(who.Name, who.ID)
	default:
		return object.Refuse(errInvalidRequest, "A grantee must be a user with an id, or the group %s", allUsers)
	}
	return nil
}

type aclAnswer struct {
	Owner  listOwner  `json:"owner"`
	Grants []aclGrant `json:"acl"`
}

// showACL returns the stored ACL, or the default if there is none.
func showACL(_ context.Context, c *call, document []byte) (any, error) {
	if ofS3(document) {
		return nil, errOfS3
	}
	who := c.bucket.Owner
	answer := aclAnswer{Owner: listOwner{ID: who, Name: who}, Grants: []aclGrant{}}
	if len(document) == 0 {
		answer.Grants = append(answer.Grants, aclGrant{grantee{"user", who, who}, "FULL_CONTROL"})
		return answer, nil
	}
	l, err := readStored[acl](document)
	answer.Grants = append(answer.Grants, l.Grants...)
	return answer, err
}
