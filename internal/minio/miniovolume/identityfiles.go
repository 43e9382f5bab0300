package miniovolume

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/partstore/partstore/internal/strictjson"
)

// The entry types are those of the archive. No error in this file quotes a file's contents, which include secrets.

type userEntry struct {
	SecretKey string `json:"secretKey"`
	Status    string `json:"status"`
}

type groupEntry struct {
	Status  string   `json:"status"`
	Members []string `json:"members"`
}

// mappingEntry lists the policies of a user or group, separated by commas.
type mappingEntry struct {
	Policy string `json:"policy"`
}

func (m mappingEntry) names() (names []string) {
	for name := range strings.SplitSeq(m.Policy, ",") {
		if name = strings.TrimSpace(name); name != "" {
			names = append(names, name)
		}
	}
	return names
}

type accountEntry struct {
	Parent        string            `json:"parent"`
	SecretKey     string            `json:"secretKey"`
	Status        string            `json:"status"`
	Name          string            `json:"name,omitempty"`
	Description   string            `json:"description,omitempty"`
	Expiration    time.Time         `json:"expiration"` // the start of 1970 for never
	SessionPolicy json.RawMessage   `json:"sessionPolicy"`
	Claims        map[string]string `json:"claims"` // the kind of policy, and any claims of an external identity

	groups []string // whose policies MinIO applies in addition to the parent's
}

// storedCredentials are those of a user or a service account.
type storedCredentials struct {
	AccessKey, SecretKey, SessionToken, Status, ParentUser string
	Name, Description, Comment                             string // Comment is the older name of Description

	Expiration time.Time
	Groups     []string
}

var errMalformedIdentity = errors.New("the file is damaged, or has an unknown format")

// decodeIdentity decodes a JSON object that must have the required fields. FS mode has no checksums,
// so a missing field is the only sign of some damage.
func decodeIdentity(text []byte, to any, required ...string) error {
	if len(text) > maxIdentityFile {
		return fmt.Errorf("the file is larger than %d MiB", maxIdentityFile>>20)
	}
	var fields map[string]json.RawMessage
	if !utf8.Valid(text) || json.Unmarshal(text, &fields) != nil || fields == nil || strictjson.RepeatedField(text, 2) != "" || json.Unmarshal(text, to) != nil {
		return errMalformedIdentity
	}
	for _, name := range required {
		if fields[name] == nil {
			return errMalformedIdentity
		}
	}
	return nil
}

// parseStoredPolicy returns a policy document. Newer releases wrap it in an object with dates.
func parseStoredPolicy(_ string, text []byte) (json.RawMessage, error) {
	var wrapper struct{ Policy json.RawMessage }
	if err := decodeIdentity(text, &wrapper); err != nil {
		return nil, err
	}
	if wrapper.Policy != nil {
		text = wrapper.Policy
	}
	return text, decodeIdentity(text, &struct{}{}, "Statement")
}

func parseMapping(_ string, text []byte) (m mappingEntry, err error) {
	err = decodeIdentity(text, &m, "policy")
	return m, err
}

func parseGroup(_ string, text []byte) (g groupEntry, err error) {
	err = decodeIdentity(text, &g, "status", "members")
	return g, err
}

func parseCredentials(name string, text []byte) (storedCredentials, error) {
	var file struct {
		Version     int
		Credentials storedCredentials
	}
	if err := decodeIdentity(text, &file); err != nil {
		return storedCredentials{}, err
	}
	if c := file.Credentials; file.Version > 1 || c.AccessKey != name || c.SecretKey == "" {
		return storedCredentials{}, errMalformedIdentity
	}
	return file.Credentials, nil
}

func parseUser(name string, text []byte) (userEntry, error) {
	c, err := parseCredentials(name, text)
	if err != nil {
		return userEntry{}, err
	}
	if c.ParentUser != "" || c.SessionToken != "" || c.Expiration.Unix() > 0 || len(c.Groups) > 0 {
		return userEntry{}, errors.New("it has a parent, a session token, an expiry or groups of its own, which a user cannot have")
	}
	if c.Status == "on" || c.Status == "enabled" {
		return userEntry{c.SecretKey, "enabled"}, nil
	}
	return userEntry{c.SecretKey, "disabled"}, nil
}

// parseAccount takes a service account's limits only from its session token. The file can also have
// a copy of the claims, but MinIO does not update that when the policy changes.
func parseAccount(name string, text []byte, rootPassword string) (accountEntry, error) {
	c, err := parseCredentials(name, text)
	if err != nil {
		return accountEntry{}, err
	}
	claims, err := verifyToken(c.SessionToken, c.SecretKey, rootPassword)
	if err != nil {
		return accountEntry{}, err
	}
	if c.ParentUser == "" || claims.text("parent") != c.ParentUser || claims["accessKey"] != nil && claims.text("accessKey") != name {
		return accountEntry{}, errors.New("its session token belongs to another account")
	}
	a := accountEntry{
		Parent: c.ParentUser, SecretKey: c.SecretKey, Status: c.Status, Name: c.Name, Description: c.Description, groups: c.Groups,
		Claims: map[string]string{"sa-policy": claims.text("sa-policy")},
	}
	if a.Description == "" {
		a.Description = c.Comment
	}
	for claim, as := range map[string]string{"sub": "sub", "roleArn": "roleArn", "ldapUser": "ldapUser", "ldapUsername": "ldapUser"} {
		if claims[claim] != nil {
			a.Claims[as] = "external"
		}
	}
	if a.SessionPolicy, err = claims.sessionPolicy(); err != nil {
		return accountEntry{}, err
	}
	a.Expiration, err = claims.expiry(c.Expiration)
	return a, err
}
