package target

import (
	"cmp"
	"context"
	"crypto/subtle"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
)

// purpose is part of the formats.
const purpose sealing.Purpose = "partstore target 1"

// credentials are the settings of a target that are encrypted and never shown. Their JSON form is
// part of the formats.
type credentials struct {
	User   string `json:"user,omitempty"`   // some services use a token as the user name
	Secret string `json:"secret,omitempty"` // the password if there is a user, else a token or a secret access key
	Path   string `json:"path,omitempty"`   // of a webhook's URL, escaped; encrypted from cluster version 12
	Query  string `json:"query,omitempty"`  // of a webhook's URL
	Token  string `json:"token,omitempty"`  // the session token of an S3 target
}

// store puts c into t, whose URL has no path. Unless sealPath is set and there is a key, the path stays in the URL:
// release 0.7 would send messages without an encrypted one.
func (d *Directory) store(t *metadata.Target, c credentials, sealPath bool) (err error) {
	if !sealPath || d.Ring.First() == "" {
		t.URL, c.Path = t.URL+c.Path, ""
	}
	t.Sealed, err = d.seal(t.Name, c)
	return err
}

// sealsPaths reports whether the cluster version allows encrypted paths.
func (d *Directory) sealsPaths() bool {
	return d.Registry.Knows(metadata.Version12)
}

// seal returns nil if there are no credentials, so that such targets need no key.
func (d *Directory) seal(name string, c credentials) ([]byte, error) {
	if c == (credentials{}) {
		return nil, nil
	}
	text, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	sealed, err := d.Ring.SealToken(purpose, name, text, nil)
	if err != nil {
		return nil, fmt.Errorf("cannot encrypt the credentials of target %q; set sealing_keys on every node: %w", name, err)
	}
	return sealed, nil
}

// load returns the credentials of t, with the path of a webhook wherever store has put it.
func (d *Directory) load(t metadata.Target) (credentials, error) {
	c, err := d.open(t)
	c.Path = cmp.Or(c.Path, plainPath(t))
	return c, err
}

func (d *Directory) open(t metadata.Target) (c credentials, _ error) {
	if len(t.Sealed) == 0 {
		return c, nil
	}
	text, err := d.Ring.OpenToken(purpose, t.Name, t.Sealed, nil)
	if err != nil {
		return c, fmt.Errorf("cannot decrypt the credentials of target %q: %w", t.Name, err)
	}
	if json.Unmarshal(text, &c) != nil {
		return c, fmt.Errorf("the credentials of target %q are malformed", t.Name)
	}
	return c, nil
}

func same(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }

const (
	maxErrorSize = 500
	// minURLToken keeps values such as the 1 of "v=1" from being replaced all over a message.
	minURLToken = 8
)

// redact removes the credentials from an error, since libraries quote what a server sent, and a
// server may repeat what it received.
func (c credentials) redact(err error) error {
	if err == nil {
		return nil
	}
	secrets := []string{c.Secret, afterScheme(c.Secret), c.Query, c.Token, base64.StdEncoding.EncodeToString([]byte(c.User + ":" + c.Secret))}
	query, _ := url.ParseQuery(c.Query) // it returns the values that are valid
	path, _ := url.PathUnescape(c.Path) // it was valid in a URL
	tokens := strings.Split(c.Path+path, "/")
	for _, values := range query {
		tokens = append(tokens, values...)
	}
	secrets = append(append(secrets, c.Path, path), slices.DeleteFunc(tokens, func(v string) bool { return len(v) < minURLToken })...)
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	var pairs []string
	for _, s := range secrets {
		if quoted := strconv.Quote(s); s != "" {
			pairs = append(pairs, s, "[redacted]", quoted[1:len(quoted)-1], "[redacted]")
		}
	}
	redacted := &redactedError{text: fmt.Sprintf("%.*s", maxErrorSize, strings.NewReplacer(pairs...).Replace(err.Error()))}
	for _, kind := range []error{ErrRejected, context.Canceled} {
		if errors.Is(err, kind) {
			redacted.kind = kind
		}
	}
	return redacted
}

// redactedError does not wrap the original error, which contains the credentials.
type redactedError struct {
	text string
	kind error
}

func (e *redactedError) Error() string { return e.text }
func (e *redactedError) Unwrap() error { return e.kind }
