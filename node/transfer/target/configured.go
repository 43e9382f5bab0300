package target

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/metadata"
)

// Webhook is a target that a node's configuration describes.
type Webhook struct {
	Name, URL string
	Token     string // for the Authorization header; may be empty
	Created   bool   // an earlier start created a target of this name
}

func (w Webhook) settings() Settings {
	return Settings{URL: &w.URL, Username: new(""), Secret: &w.Token}
}

// Validate returns an InvalidError if the webhook cannot be a target.
func (w Webhook) Validate() error {
	if err := checkIdentity(w.Name, metadata.TargetWebhook); err != nil {
		return err
	}
	return w.settings().apply(&metadata.Target{Name: w.Name, Type: metadata.TargetWebhook}, &credentials{})
}

// ErrHandMade says that a target has the name of a configured webhook, but was made in another way.
var ErrHandMade = errors.New("a target with this name was not created from the configuration")

// LooksConfigured reports whether EnsureWebhook can have created t. It is false for a target that
// somebody has removed and added again in the usual way.
func LooksConfigured(t metadata.Target) bool {
	return t.Type == metadata.TargetWebhook && slices.Contains(t.Users, metadata.RootUser)
}

// EnsureWebhook creates a webhook that all keys of the root user may use, or replaces the URL and
// the credentials of one that it created earlier. It returns ErrHandMade for another target that
// differs from w. It does not contact the receiver.
func (d *Directory) EnsureWebhook(ctx context.Context, w Webhook) (created bool, _ error) {
	s := w.settings()
	t, err := d.Registry.Target(ctx, w.Name)
	switch {
	case errors.Is(err, metadata.ErrTargetNotFound):
		s.Users = &[]string{metadata.RootUser}
		_, err = d.Add(ctx, w.Name, metadata.TargetWebhook, s)
		return err == nil, err
	case err != nil:
		return false, err
	case w.Created && LooksConfigured(t):
		_, err = d.Update(ctx, w.Name, s)
		return false, err
	}
	if wanted, err := d.Draft(t, s); err != nil || wanted.URL != t.URL || !bytes.Equal(wanted.Sealed, t.Sealed) || t.Type != metadata.TargetWebhook {
		return false, ErrHandMade
	}
	return false, nil
}
