package console

import (
	"cmp"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/node/api/sts"
	"github.com/partstore/partstore/node/auth/iam"
)

// signIn exchanges an access key for a session.
func (h *handler) signIn(w http.ResponseWriter, r *http.Request) error {
	var sent struct {
		AccessKey string `json:"access_key"`
		SecretKey string `json:"secret_key"`
	}
	if err := readJSON(w, r, &sent); err != nil {
		return err
	}
	if sent.AccessKey == "" || sent.SecretKey == "" {
		return invalid("Enter an access key ID and its secret key.")
	}
	client := h.client(r)
	if wait := h.signIns.take(client, time.Now()); wait > 0 {
		return tooManyAttempts(w, wait)
	}
	token, err := h.Sessions.SignIn(r.Context(), sent.AccessKey, sent.SecretKey)
	// Pasting often adds white space, but a secret may also really have it.
	if trimmed := strings.TrimSpace(sent.SecretKey); err != nil && trimmed != sent.SecretKey {
		token, err = h.Sessions.SignIn(r.Context(), sent.AccessKey, trimmed)
	}
	switch {
	case errors.Is(err, sts.ErrWrongSecret):
		h.Logger.Warn("console sign-in failed", "client", client, "access_key", sent.AccessKey, "err", err)
		return wrongCredentials(sent.AccessKey)
	case errors.Is(err, sts.ErrUnknownKey): // the ID is not logged: it may be a secret in the wrong field
		h.Logger.Warn("console sign-in failed", "client", client, "err", err)
		return wrongCredentials(sent.AccessKey)
	}
	h.signIns.refund(client)
	if err != nil {
		return err
	}
	h.Logger.Info("console sign-in", "client", client, "access_key", sent.AccessKey)
	return writeJSON(w, http.StatusOK, map[string]string{"token": token})
}

// signOut ends the session of the request.
func (h *handler) signOut(w http.ResponseWriter, r *http.Request) error {
	if err := h.Sessions.SignOut(r.Context(), sessionToken(r)); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func tooManyAttempts(w http.ResponseWriter, wait time.Duration) error {
	seconds := int(wait/time.Second) + 1
	w.Header().Set("Retry-After", strconv.Itoa(seconds))
	return refuse(http.StatusTooManyRequests, "TooManyAttempts", "Too many failed sign-ins from your address. Try again in %d s.", seconds)
}

// wrongCredentials does not reveal whether the key exists.
func wrongCredentials(keyID string) error {
	message := "The access key ID or secret key is wrong, or the key is disabled or expired."
	if strings.HasPrefix(keyID, iam.SessionKeyPrefix) {
		message += " Temporary credentials cannot sign in."
	}
	return refuse(http.StatusForbidden, "InvalidCredentials", "%s", message)
}

// sessionInfo is what the page needs to know about its user and its node.
type sessionInfo struct {
	UserID    string    `json:"user_id"`
	UserName  string    `json:"user_name"`
	AccessKey string    `json:"access_key"` // empty for a web identity
	Expires   time.Time `json:"expires"`
	S3URL     string    `json:"s3_url"` // empty if the S3 API is off
	Region    string    `json:"region"`
	Node      string    `json:"node"`
	Version   string    `json:"version"`

	Can        permissions `json:"can"`
	LimitedKey bool        `json:"limited_key"` // it has a scope or an expiry
	Scope      *keyScope   `json:"scope,omitempty"`

	// Subject and DisplayName name the person of a web identity, whose user is a role.
	Subject     string `json:"subject,omitempty"`
	DisplayName string `json:"display_name,omitempty"`
}

// keyScope describes the scope of an access key. Its fields are empty for a custom scope.
type keyScope struct {
	Bucket string `json:"bucket"`
	Prefix string `json:"prefix"`
	Access string `json:"access"`
}

func describeScope(document []byte) *keyScope {
	if len(document) == 0 {
		return nil
	}
	spec, ok := iam.SummarizeScope(document)
	if !ok {
		return &keyScope{}
	}
	names := map[iam.Access]string{iam.ReadWrite: "read-write", iam.ReadOnly: "read-only", iam.WriteOnly: "write-only"}
	return &keyScope{spec.Bucket, spec.Prefix, names[spec.Access]}
}

func (h *handler) getSession(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession) error {
	actions, err := h.adminActions(r, s)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, sessionInfo{
		UserID: s.User.ID, UserName: cmp.Or(s.User.Name, s.User.ID), AccessKey: s.Key.ID, Expires: s.Expires.UTC(),
		S3URL: h.s3URL(r), Region: h.Region, Node: h.Node, Version: h.Version, Subject: subjectOf(s), DisplayName: s.DisplayName,
		Can: permissionsOf(actions), LimitedKey: len(s.Key.Scope) > 0 || !s.Key.Expires.IsZero(), Scope: describeScope(s.Key.Scope),
	})
}

// subjectOf returns the subject of a web identity, or "" for an access key.
func subjectOf(s *sts.ConsoleSession) string {
	if s.Credential.Session == nil {
		return ""
	}
	return s.Credential.Session.Subject
}
