package nodebackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Contents gives access to the objects in one backup. It needs no lock on the directory.
type Contents struct {
	Backup  *Manifest
	Buckets []metadata.Bucket

	dir      *Dir
	kmsKeys  map[string]*metadata.KMSKey
	inMemory int // see extractMemory
}

// Contents reads the buckets and KMS keys of a backup.
func (d *Dir) Contents(ctx context.Context, m *Manifest) (*Contents, error) {
	if m.OfLaterVersion() {
		return nil, m.errLaterVersion()
	}
	c := &Contents{Backup: m, dir: d, kmsKeys: map[string]*metadata.KMSKey{}, inMemory: extractMemory}
	err := d.scan(ctx, m, metadata.BackupVisitor{
		Bucket: func(b metadata.Bucket) { c.Buckets = append(c.Buckets, b) },
		KMSKey: func(k *metadata.KMSKey) { c.kmsKeys[k.Name] = k },
	})
	return c, err
}

// Selection names objects of one bucket. It has at most one of Key and Prefix.
type Selection struct {
	Bucket   string
	Key      string
	Prefix   string
	Version  metadata.VersionID // only with Key
	Versions bool               // list noncurrent versions and delete markers too
}

func (c *Contents) bucket(name string) (metadata.Bucket, error) {
	i := slices.IndexFunc(c.Buckets, func(b metadata.Bucket) bool { return b.Name == name })
	if i < 0 {
		return metadata.Bucket{}, c.lacks("bucket %q", name)
	}
	return c.Buckets[i], nil
}

func (c *Contents) lacks(format string, args ...any) error {
	return fmt.Errorf("%w: backup %d has no %s", admin.ErrNotFound, c.Backup.Number, fmt.Sprintf(format, args...))
}

// Unsettled says why the backup may not have the bucket as its clients knew it, or returns "".
func (c *Contents) Unsettled(bucket string) string {
	switch b, _ := c.bucket(bucket); {
	case b.Indexing:
		return "a migration was still listing the bucket's source during this backup, so objects may be missing"
	case b.Restoring:
		return "the bucket was being restored to an earlier time during this backup, so only some keys may be restored"
	}
	return ""
}

var errListed = errors.New("the listing is complete")

// List visits the selected versions in key order, and those of one key newest first. A key or prefix that matches
// nothing is an error.
func (c *Contents) List(ctx context.Context, s Selection, visit func(o metadata.Object, current bool) error) error {
	if _, err := c.bucket(s.Bucket); err != nil {
		return err
	}
	found := false
	err := c.walk(ctx, s, func(o metadata.Object, current bool) error {
		found = true
		return visit(o, current)
	})
	if err != nil || found || s.Key+s.Prefix == "" {
		return err
	}
	return c.explainAbsence(ctx, s)
}

func (c *Contents) walk(ctx context.Context, s Selection, visit func(o metadata.Object, current bool) error) error {
	open := func(read func(io.Reader) error) error { return c.dir.readRegistry(ctx, c.Backup, read) }
	q := metadata.BackupListing{Bucket: s.Bucket, Prefix: cmp.Or(s.Key, s.Prefix), Versions: s.Versions || s.Version != ""}
	err := metadata.ListBackup(open, q, func(o metadata.Object, current bool) error {
		switch {
		case s.Key != "" && o.Key != s.Key:
			return errListed
		case s.Version != "" && o.Version() != s.Version:
			return nil
		}
		return visit(o, current)
	})
	if errors.Is(err, errListed) {
		return nil
	}
	return err
}

// has reports whether a selection matches anything. It only serves to choose advice, so it ignores errors.
func (c *Contents) has(ctx context.Context, s Selection) (found bool) {
	_ = c.walk(ctx, s, func(metadata.Object, bool) error {
		found = true
		return errListed
	})
	return found
}

func (c *Contents) explainAbsence(ctx context.Context, s Selection) error {
	what := fmt.Sprintf("object %q", s.Bucket+"/"+s.Key)
	if s.Key == "" {
		what = fmt.Sprintf("object whose name starts with %q", s.Bucket+"/"+s.Prefix)
	}
	const seeVersions = `run "partctl backup ls" with --versions`
	hasVersions := c.has(ctx, Selection{Bucket: s.Bucket, Key: s.Key, Prefix: s.Prefix, Versions: true})
	switch {
	case hasVersions && s.Version != "":
		return c.lacks("version %q of the %s; %s", s.Version, what, seeVersions)
	case hasVersions:
		return c.lacks("current %s, because it was deleted; %s, or choose an earlier backup with --backup", what, seeVersions)
	case s.Key != "" && !strings.HasSuffix(s.Key, "/") && c.has(ctx, Selection{Bucket: s.Bucket, Prefix: s.Key + "/"}):
		return c.lacks("%s; for the folder of that name, add a / at the end", what)
	}
	return c.lacks("%s; check the name, or choose another backup with --backup", what)
}
