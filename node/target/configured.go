package target

import (
	"context"
	"errors"

	"github.com/partstore/partstore/metadata"
)

// Webhook is a target that a node's configuration describes.
type Webhook struct {
	Name, URL string
	Token     string // for the Authorization header; may be empty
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

// EnsureWebhook creates a webhook that all keys of the root user may use, or replaces the URL and
// the credentials of an existing one. It does not contact the receiver.
func (d *Directory) EnsureWebhook(ctx context.Context, w Webhook) error {
	s := w.settings()
	switch t, err := d.Registry.Target(ctx, w.Name); {
	case errors.Is(err, metadata.ErrTargetNotFound):
		s.Users = &[]string{metadata.RootUser}
		_, err = d.Add(ctx, w.Name, metadata.TargetWebhook, s)
		return err
	case err != nil:
		return err
	case t.Type != metadata.TargetWebhook:
		return invalid("a target with this name has the type %s; remove it, or choose another name", t.Type)
	}
	_, err := d.Update(ctx, w.Name, s)
	return err
}
