package target

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

// An S3 target whose URL is file:///PATH is the volume of a stopped MinIO server. It has neither a bucket nor users.
// Replication needs a target with a bucket, and bucket owners need a grant, so only the operator's migrations and
// comparisons can read it.

const volumeScheme = "file"

// VolumeURL returns the URL of a target for the MinIO volume in dir, which must be an absolute path.
func VolumeURL(dir string) string {
	return (&url.URL{Scheme: volumeScheme, Path: path.Clean(filepath.ToSlash(dir))}).String()
}

func isVolume(address string) bool { return strings.HasPrefix(address, volumeScheme+":") }

func cleanVolumeURL(text string) (string, error) {
	u, err := url.Parse(text)
	if err != nil || !strings.HasPrefix(text, volumeScheme+":///") || strings.ContainsAny(text, "?#") || !isText(u.Path) {
		return "", invalid("the URL of a MinIO volume must have the form file:///ABSOLUTE/PATH, with ?, # and %% percent-encoded")
	}
	return VolumeURL(u.Path), nil
}

// checkVolume refuses the settings that do not apply to a volume.
func checkVolume(t *metadata.Target, c *credentials) error {
	switch {
	case t.Bucket != "":
		return invalid("a file:// target stands for the whole MinIO volume; name the bucket when you start the migration")
	case len(t.Users) > 0:
		return invalid("a file:// target cannot be granted to users, because only migrations can use it")
	case t.AccessKeyID != "" || *c != credentials{} || t.VirtualHost || t.Region != defaultRegion:
		return invalid("a file:// target takes no access key, secret, session token, region or virtual host")
	}
	return nil
}

// admitVolume returns an error if t is a volume that this cluster cannot use. Any node may have to read
// a migration's source, and the same path on another machine could hold another volume.
func (d *Directory) admitVolume(ctx context.Context, t metadata.Target) error {
	if !isVolume(t.URL) {
		return nil
	}
	if !d.Registry.Knows(metadata.Version9) {
		return invalid("a file:// target cannot be used until the upgrade is finished; see partctl upgrade status")
	}
	members, err := d.Registry.Members(ctx)
	if err == nil && len(members.Members) > 1 {
		return invalid(`a file:// target needs a cluster of one node; run "partctl migrate serve-volume" on the machine that has the volume, and add the target that it prints`)
	}
	return err
}

func (d *Directory) volumeClient(t metadata.Target) (*remote.Client, error) {
	if d.OpenVolume == nil {
		return nil, errors.New("this program cannot read MinIO volumes")
	}
	u, err := url.Parse(t.URL)
	if err != nil {
		return nil, err
	}
	volume, err := d.OpenVolume(filepath.FromSlash(u.Path))
	if err != nil {
		return nil, fmt.Errorf("cannot open the MinIO volume of target %q: %w", t.Name, err)
	}
	// The volume is left to the garbage collector, because requests may outlive the client's Close.
	return remote.NewLocal(*u, volume.Transport(), t.Bandwidth), nil
}
