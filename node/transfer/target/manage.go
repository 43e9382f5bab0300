package target

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

// Add creates a target. It does not contact it.
func (d *Directory) Add(ctx context.Context, name string, kind metadata.TargetType, s Settings) (t metadata.Target, err error) {
	if t, err = d.Draft(metadata.Target{Name: name, Type: kind}, s); err != nil {
		return t, err
	}
	if err := d.admitVolume(ctx, t); err != nil {
		return t, err
	}
	if kind == metadata.TargetS3 && t.Bucket == "" {
		if !d.Registry.Knows(metadata.Version8) {
			return t, invalid("an s3 target needs a bucket until the upgrade is finished; see partctl upgrade status")
		}
	}
	return t, d.Registry.CreateTarget(ctx, t)
}

// Draft validates settings and returns t with them applied. It does not write to the registry. Sealed
// changes only if the credentials do.
func (d *Directory) Draft(t metadata.Target, s Settings) (metadata.Target, error) {
	return d.DraftFor(t, s, d.sealsPaths())
}

// DraftFor is Draft for a Directory without a registry. sealPath says that the cluster has version 12.
func (d *Directory) DraftFor(t metadata.Target, s Settings, sealPath bool) (metadata.Target, error) {
	if err := checkIdentity(t.Name, t.Type); err != nil {
		return t, err
	}
	c, err := d.load(t)
	if err != nil {
		return t, err
	}
	err = d.edit(&t, c, s, sealPath, false)
	return t, err
}

// edit applies settings to a target and its credentials. It stores those again if they change, or if force is set.
func (d *Directory) edit(t *metadata.Target, c credentials, s Settings, sealPath, force bool) error {
	was, path := c, plainPath(*t)
	t.URL = PublicURL(*t)
	if err := s.apply(t, &c); err != nil {
		return err
	}
	if c != was || force {
		return d.store(t, c, sealPath)
	}
	t.URL += path
	return nil
}

// Update changes some settings of a target. Buckets keep their backlog for it.
func (d *Directory) Update(ctx context.Context, name string, s Settings) (metadata.Target, error) {
	return d.change(ctx, name, func(t *metadata.Target) error {
		c, err := d.load(*t)
		if err != nil && (s.URL == nil || s.Secret == nil) { // both together replace all that was encrypted
			return fmt.Errorf("%w; if the key is lost, give the URL and the secret again", err)
		}
		if err = d.edit(t, c, s, d.sealsPaths(), s.Secret != nil); err == nil && s.URL != nil {
			err = d.admitVolume(ctx, *t)
		}
		return err
	})
}

// change edits a target, and starts again if another request changed it meanwhile.
func (d *Directory) change(ctx context.Context, name string, edit func(*metadata.Target) error) (metadata.Target, error) {
	for {
		was, err := d.Registry.Target(ctx, name)
		t := was
		if err == nil {
			err = edit(&t)
		}
		if err == nil {
			err = d.Registry.ChangeTarget(ctx, was, t)
		}
		if !errors.Is(err, metadata.ErrAccessChanged) {
			return t, err
		}
	}
}

// Stale reports whether the credentials of a target are encrypted with another key than the first.
func (d *Directory) Stale(t metadata.Target) bool {
	return len(t.Sealed) > 0 && !d.Ring.SealedByFirst(t.Sealed)
}

// Reseal encrypts with the first key-encryption key all credentials that use another one, and returns
// their number. It continues after a target that it cannot decrypt.
func (d *Directory) Reseal(ctx context.Context) (n int, err error) { return d.reseal(ctx, d.Stale) }

// SealPaths encrypts the paths of the webhooks that were stored below cluster version 12, or without a key. It does
// nothing while either is still the case. It fails unless shared reports that all nodes have the same key, because the
// others could no longer deliver events.
func (d *Directory) SealPaths(ctx context.Context, shared func() bool) error {
	plain := func(t metadata.Target) bool { return plainPath(t) != "" }
	targets, err := d.Registry.Targets(ctx)
	switch {
	case err != nil, !d.sealsPaths(), d.Ring.First() == "", !slices.ContainsFunc(targets, plain):
	case !shared():
		err = errors.New("a node is offline, or has another key-encryption key")
	default:
		_, err = d.reseal(ctx, plain)
	}
	return err
}

func (d *Directory) reseal(ctx context.Context, due func(metadata.Target) bool) (n int, err error) {
	targets, err := d.Registry.Targets(ctx)
	for _, t := range targets {
		if !due(t) {
			continue
		}
		_, failed := d.change(ctx, t.Name, func(t *metadata.Target) error {
			c, err := d.load(*t)
			if err == nil {
				t.URL = PublicURL(*t)
				err = d.store(t, c, d.sealsPaths())
			}
			return err
		})
		if failed == nil {
			n++
		} else if !errors.Is(failed, metadata.ErrTargetNotFound) {
			err = errors.Join(err, failed)
		}
	}
	return n, err
}

// Test contacts a target over a new connection. It sends a test message to a notification target, and
// lists one key of an S3 target, which may be a source that must not be written to.
func (d *Directory) Test(ctx context.Context, t metadata.Target) error {
	c, err := d.newClient(t)
	if err != nil {
		return err
	}
	defer c.close()
	if c.s3 != nil {
		ctx, cancel := context.WithTimeout(ctx, sendTimeout)
		defer cancel()
		if t.Bucket == "" {
			_, err := c.s3.ListBuckets(ctx)
			return c.credentials.redact(err)
		}
		var listing struct {
			XMLName struct{} `xml:"ListBucketResult"`
		}
		list := remote.Request{Method: http.MethodGet, Query: url.Values{"list-type": {"2"}, "max-keys": {"1"}, "encoding-type": {"url"}}}
		return c.credentials.redact(c.s3.XML(ctx, list, &listing))
	}
	body, err := json.Marshal(struct{ Service, Event, Time, Target string }{"Partstore", "s3:TestEvent", time.Now().UTC().Format(time.RFC3339), t.Name})
	if err != nil {
		return err
	}
	return c.send(ctx, Message{Key: t.Name, Body: body})
}
