package mc

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/partstore/partstore/internal/units"
)

// generatedKeyLength is the longest access key that every MinIO release accepts.
const generatedKeyLength = 20

// keySettings is what the flags set on a service account, which newer commands call an access key.
type keySettings struct {
	secret, name, description string
	policy                    json.RawMessage
	expiration                time.Time
}

func keyFlags(flags flagSet) *keySettings {
	k := &keySettings{}
	flags.stringVar(&k.secret, "secret-key")
	flags.stringVar(&k.name, "name")
	flags.stringVar(&k.description, "description comment")
	flags.each("policy", k.setPolicy)
	flags.each("expiry", k.setExpiry)
	flags.each("expiry-duration", k.setLifetime)
	return k
}

// setPolicy refuses a policy without statements, because the server would give the key all permissions of its user.
func (k *keySettings) setPolicy(path string) (err error) {
	if k.policy, err = readPolicyFile(path); err != nil {
		return err
	}
	var document struct{ Statement any }
	if err := json.Unmarshal(k.policy, &document); err != nil {
		return err
	}
	if list, isList := document.Statement.([]any); document.Statement == nil || isList && len(list) == 0 {
		return errors.New("the policy has no statements")
	}
	return nil
}

func (k *keySettings) setExpiry(text string) error {
	for _, layout := range []string{time.DateOnly, "2006-01-02T15:04", "2006-01-02T15:04:05"} { // local, as in MinIO's mc
		if t, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			return k.expireAt(t)
		}
	}
	if t, err := units.ParseTime(text); err == nil {
		return k.expireAt(t)
	}
	return errors.New("write a date or a time, as in 2030-01-31 or 2030-01-31T12:00:00Z")
}

func (k *keySettings) setLifetime(text string) error {
	lifetime, err := units.ParseDuration(text)
	if err != nil {
		return errors.New("write a duration, as in 720h")
	}
	return k.expireAt(time.Now().Add(lifetime))
}

func (k *keySettings) expireAt(t time.Time) error {
	switch {
	case !k.expiration.IsZero():
		return errors.New("give only one expiry")
	case !t.After(time.Now()):
		return errors.New("the expiry must be in the future")
	}
	k.expiration = t.UTC()
	return nil
}

func keyCreate(s *session, flags flagSet) action {
	id, k := flags.string("access-key", ""), keyFlags(flags)
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		// The key is chosen here, so that a repeated request cannot create a second one.
		request := struct {
			User        string          `json:"targetUser,omitempty"`
			AccessKey   string          `json:"accessKey"`
			Secret      string          `json:"secretKey"`
			Name        string          `json:"name,omitempty"`
			Description string          `json:"description,omitempty"`
			Policy      json.RawMessage `json:"policy,omitempty"`
			Expiration  time.Time       `json:"expiration,omitzero"`
		}{cmp.Or(operands...), cmp.Or(*id, rand.Text()[:generatedKeyLength]), cmp.Or(k.secret, rand.Text()), k.name, k.description, k.policy, k.expiration}
		err := c.admin(ctx, adminRequest{method: http.MethodPut, route: "add-service-account", body: request, encryptedBody: true})
		if err == nil {
			key := keyInfo{AccessKey: request.AccessKey, Status: "enabled", Expiration: k.expiration}
			result := key.fields()
			result["secretKey"] = request.Secret
			s.printLines(result, "Access Key: "+key.AccessKey, "Secret Key: "+request.Secret, "Expiration: "+key.expiry())
		}
		return err
	})
}

// keyChange is the request that changes a service account. Empty fields stay as they are.
type keyChange struct {
	Secret      string          `json:"newSecretKey,omitempty"`
	Name        string          `json:"newName,omitempty"`
	Description string          `json:"newDescription,omitempty"`
	Policy      json.RawMessage `json:"newPolicy,omitempty"`
	Expiration  time.Time       `json:"newExpiration,omitzero"`
	Status      string          `json:"newStatus,omitempty"`
}

func (s *session) changeKey(ctx context.Context, c *client, id, done string, change keyChange) error {
	err := c.admin(ctx, adminRequest{method: http.MethodPost, route: "update-service-account", query: url.Values{"accessKey": {id}}, body: change, encryptedBody: true})
	if err == nil {
		s.printf(fields{"accessKey": id}, "%s service account `%s` successfully.", done, id)
	}
	return err
}

func keyEdit(s *session, flags flagSet) action {
	k := keyFlags(flags)
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		return s.changeKey(ctx, c, operands[0], "Edited", keyChange{Secret: k.secret, Name: k.name, Description: k.description, Policy: k.policy, Expiration: k.expiration})
	})
}

// keySetStatus makes the command that turns a service account "on" or "off".
func keySetStatus(status, done string) func(*session, flagSet) action {
	return func(s *session, _ flagSet) action {
		return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
			return s.changeKey(ctx, c, operands[0], done, keyChange{Status: status})
		})
	}
}

func keyRemove(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		err := c.admin(ctx, adminRequest{method: http.MethodDelete, route: "delete-service-account", query: url.Values{"accessKey": operands}})
		if err == nil {
			s.printf(fields{"accessKey": operands[0]}, "Removed service account `%s` successfully.", operands[0])
		}
		return err
	})
}

// keyInfo is a service account as the server describes it.
type keyInfo struct {
	AccessKey     string    `json:"accessKey"`
	User          string    `json:"parentUser"`
	Status        string    `json:"accountStatus"`
	ImpliedPolicy bool      `json:"impliedPolicy"` // it has no policy of its own
	Name          string    `json:"name"`
	Description   string    `json:"description"`
	Expiration    time.Time `json:"expiration"`
}

// expires is false for the start of 1970, which the server sends for a key without an expiry.
func (k keyInfo) expires() bool { return k.Expiration.Unix() > 0 }

func (k keyInfo) expiry() string {
	if !k.expires() {
		return "no-expiry"
	}
	return k.Expiration.UTC().Format(time.RFC3339)
}

func (k keyInfo) fields() fields {
	result := fields{"accessKey": k.AccessKey, "accountStatus": k.Status}
	if k.expires() {
		result["expiration"] = k.Expiration
	}
	return result
}

func keyShow(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		k := keyInfo{AccessKey: operands[0]}
		err := c.admin(ctx, adminRequest{method: http.MethodGet, route: "info-service-account", query: url.Values{"accessKey": operands}, result: &k, encryptedResult: true})
		if err != nil {
			return err
		}
		result, policy := k.fields(), "embedded"
		if k.ImpliedPolicy {
			policy = "implied"
		}
		result["parentUser"], result["impliedPolicy"], result["name"], result["description"] = k.User, k.ImpliedPolicy, k.Name, k.Description
		s.printLines(result, "AccessKey: "+operands[0], "ParentUser: "+k.User, "Status: "+k.Status, "Name: "+k.Name,
			"Description: "+k.Description, "Policy: "+policy, "Expiration: "+k.expiry())
		return nil
	})
}

func keyList(s *session, _ flagSet) action {
	return s.adminAction(func(ctx context.Context, c *client, operands []string) error {
		var list struct{ Accounts []keyInfo }
		err := c.admin(ctx, adminRequest{method: http.MethodGet, route: "list-service-accounts", query: url.Values{"user": operands}, result: &list, encryptedResult: true})
		if err != nil {
			return err
		}
		for _, k := range list.Accounts {
			s.printf(k.fields(), "%-20s | %s", k.AccessKey, k.expiry())
		}
		return nil
	})
}
