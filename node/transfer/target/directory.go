// Package target manages the servers that the operator allows nodes to contact, and connects to them:
// webhooks, NATS and Kafka for notifications, and S3 buckets for replication and migration.
// An S3 target can also be a MinIO volume on the node's own disk, which only migrations read.
//
// Bucket owners can only name a target. A node contacts no address other than those in the target's
// URL: it follows no redirect, uses no proxy, and refuses brokers that a server merely advertises.
package target

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

var (
	// ErrUnknown reports a target that does not exist or is not granted. Bucket owners must not be
	// able to tell which.
	ErrUnknown = errors.New("the target does not exist or is not granted to the bucket owner and the user who set the rule")
	// ErrRejected reports that the receiver refused one message, and may accept others.
	ErrRejected = errors.New("the message was rejected")

	errClosed = errors.New("the node is shutting down")
)

// Operator is the owner for work that the operator started. It may use every target.
const Operator = metadata.RootUser

const (
	sendTimeout = 10 * time.Second
	// idleTimeout ends the connections to a target that is no longer used, or no longer exists.
	idleTimeout = time.Minute
)

// Registry is the part of the registry that stores targets.
type Registry interface {
	Target(ctx context.Context, name string) (metadata.Target, error)
	RecentTarget(ctx context.Context, name string) (metadata.Target, error)
	Targets(ctx context.Context) ([]metadata.Target, error)
	CreateTarget(ctx context.Context, t metadata.Target) error
	ChangeTarget(ctx context.Context, was, t metadata.Target) error
	Knows(metadata.Version) bool
	Members(context.Context) (metadata.Members, error)
}

// Message is one notification.
type Message struct {
	Key  string // Kafka's message key
	Body []byte // JSON
}

// sender delivers messages to one target. It connects on demand, and is safe for concurrent use.
type sender interface {
	send(context.Context, Message) error
	close()
}

// Directory gives access to the targets of a cluster, and keeps their connections. It is safe for
// concurrent use.
type Directory struct {
	Registry Registry
	Ring     sealing.Ring // encrypts the credentials in the registry
	// OpenVolume opens the MinIO volume of a target whose URL is file:///PATH. If it is nil, such targets are refused.
	OpenVolume func(dir string) (*miniovolume.Volume, error)
	// DialS3 opens the connections to S3 targets. Default: the real network.
	DialS3 func(ctx context.Context, network, addr string) (net.Conn, error)

	mu      sync.Mutex
	clients map[string]*client // by target name
	closed  bool
}

// client holds the connections to a target with certain settings.
type client struct {
	settings    metadata.Target
	credentials credentials
	s3          *remote.Client // of an S3 target
	sender      sender         // of any other
	idle        *time.Timer    // closes sender
}

// Granted returns a target that the buckets of owner may use, or ErrUnknown.
func (d *Directory) Granted(ctx context.Context, name, owner string) (metadata.Target, error) {
	t, err := d.Registry.Target(ctx, name)
	if errors.Is(err, metadata.ErrTargetNotFound) || err == nil && !t.Grants(owner) {
		return metadata.Target{}, fmt.Errorf("target %.100q: %w", name, ErrUnknown)
	}
	return t, err
}

// recentlyGranted is Granted for deliveries: it may miss a change of the last metadata.PermissionsAge.
func (d *Directory) recentlyGranted(ctx context.Context, name, owner string) (metadata.Target, error) {
	if t, err := d.Registry.RecentTarget(ctx, name); err == nil && t.Grants(owner) {
		return t, nil
	}
	return d.Granted(ctx, name, owner)
}

// WebhookByURL returns the webhook with this URL that the buckets of owner may use, or ErrUnknown.
// The URL may leave out the query and the password, if that leaves only one such webhook.
func (d *Directory) WebhookByURL(ctx context.Context, url, owner string) (metadata.Target, error) {
	public, given, err := splitWebhookURL(url)
	if err != nil {
		return metadata.Target{}, ErrUnknown
	}
	targets, err := d.Registry.Targets(ctx)
	if err != nil {
		return metadata.Target{}, err
	}
	var shortened []metadata.Target
	var unreadable error // of a target that may be the one
	for _, t := range targets {
		if t.Type != metadata.TargetWebhook || PublicURL(t) != public || !t.Grants(owner) {
			continue
		}
		c, err := d.load(t)
		switch {
		case err != nil:
			unreadable = err
		case !same(given.Path, c.Path):
		case given.User != "" && !(same(given.User, c.User) && same(given.Secret, c.Secret)):
		case same(given.Query, c.Query):
			return t, nil
		case given.Query == "":
			shortened = append(shortened, t)
		}
	}
	if unreadable != nil || len(shortened) != 1 {
		return metadata.Target{}, cmp.Or(unreadable, ErrUnknown)
	}
	return shortened[0], nil
}

// Send delivers a message to a notification target that the buckets of owner may use. It takes at
// most ten seconds, and its errors contain no credentials.
func (d *Directory) Send(ctx context.Context, name, owner string, m Message) error {
	t, err := d.recentlyGranted(ctx, name, owner)
	if err != nil {
		return err
	}
	if t.Type == metadata.TargetS3 {
		return fmt.Errorf("target %q has the type s3 and cannot receive notifications", name)
	}
	c, err := d.client(t)
	if err != nil {
		return err
	}
	return c.send(ctx, m)
}

// S3 returns the client of an S3 target that the buckets of owner may use. The Directory owns the
// client. Call S3 again for each piece of work, so that changes of the target take effect.
func (d *Directory) S3(ctx context.Context, name, owner string) (*remote.Client, error) {
	c, err := d.s3(ctx, name, owner)
	if err == nil && c.Bucket() == "" {
		return nil, fmt.Errorf("target %q has no bucket, so only migrations can use it", name)
	}
	return c, err
}

// Source is S3 for the operator's migrations and comparisons. If the target has no bucket, the client
// addresses the given one or, if that is "", the store itself.
func (d *Directory) Source(ctx context.Context, name, bucket string) (*remote.Client, error) {
	c, err := d.s3(ctx, name, Operator)
	if err != nil || c.Bucket() != "" || bucket == "" {
		return c, err
	}
	return c.WithBucket(bucket)
}

func (d *Directory) s3(ctx context.Context, name, owner string) (*remote.Client, error) {
	t, err := d.recentlyGranted(ctx, name, owner)
	if err != nil {
		return nil, err
	}
	if t.Type != metadata.TargetS3 {
		return nil, fmt.Errorf("target %q has the type %s, not s3", name, t.Type)
	}
	c, err := d.client(t)
	if err != nil {
		return nil, err
	}
	return c.s3, nil
}

// Close ends all connections.
func (d *Directory) Close() {
	d.mu.Lock()
	clients := d.clients
	d.clients, d.closed = nil, true
	d.mu.Unlock()
	for _, c := range clients {
		c.close()
	}
}

// client returns the client of a target, and replaces one that has other settings.
func (d *Directory) client(t metadata.Target) (*client, error) {
	t.Users, t.OnFull = nil, "" // they do not affect connections
	var outdated *client
	defer func() {
		if outdated != nil {
			outdated.close() // after the lock is released
		}
	}()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return nil, errClosed
	}
	if c := d.clients[t.Name]; c != nil && reflect.DeepEqual(c.settings, t) && (c.idle == nil || c.idle.Reset(idleTimeout)) {
		return c, nil
	}
	c, err := d.newClient(t)
	if err != nil {
		return nil, err
	}
	if c.sender != nil { // an S3 client may be in use for hours, and ends its own idle connections
		c.idle = time.AfterFunc(idleTimeout, c.sender.close)
	}
	if d.clients == nil {
		d.clients = map[string]*client{}
	}
	outdated, d.clients[t.Name] = d.clients[t.Name], c
	if outdated != nil && outdated.s3 != nil && c.s3 != nil {
		c.s3.Replace(outdated.s3)
	}
	return c, nil
}

// newClient does not connect yet.
func (d *Directory) newClient(t metadata.Target) (*client, error) {
	secrets, err := d.load(t)
	if err != nil {
		return nil, err
	}
	roots, err := rootCAs(t.CA)
	if err != nil {
		return nil, err
	}
	c := &client{settings: t, credentials: secrets}
	switch t.Type {
	case metadata.TargetWebhook:
		c.sender = newWebhook(t, secrets, roots)
	case metadata.TargetNATS:
		c.sender, err = newNATS(t, secrets, roots)
	case metadata.TargetKafka:
		c.sender, err = newKafka(t, secrets, roots)
	case metadata.TargetS3:
		if isVolume(t.URL) {
			c.s3, err = d.volumeClient(t)
			break
		}
		c.s3, err = remote.NewStore(remote.Config{
			Endpoint: t.URL, Bucket: t.Bucket, Region: t.Region, AccessKeyID: t.AccessKeyID, Secret: secrets.Secret,
			SessionToken: secrets.Token, VirtualHost: t.VirtualHost, RootCAs: roots, Bandwidth: t.Bandwidth,
		})
		if err == nil && d.DialS3 != nil {
			c.s3.DialWith(d.DialS3)
		}
	default:
		err = fmt.Errorf("target %q has the unknown type %q", t.Name, t.Type)
	}
	return c, secrets.redact(err)
}

func (c *client) send(ctx context.Context, m Message) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	err := c.sender.send(ctx, m)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("no acknowledgement within %v: %w", sendTimeout, err)
	}
	return c.credentials.redact(err)
}

func (c *client) close() {
	if c.idle != nil {
		c.idle.Stop()
	}
	if c.s3 != nil {
		c.s3.Close()
	} else {
		c.sender.close()
	}
}
