package target

import (
	"errors"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

func s3Settings() Settings {
	return Settings{URL: new("http://localhost:1"), Bucket: new("photos"), AccessKeyID: new("id"), Secret: new("key")}
}

func TestSessionTokensAndVirtualHostsWaitForVersion8(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	add(t, d, "site", metadata.TargetS3, s3Settings())
	for _, s := range []Settings{{VirtualHost: new(true)}, {SessionToken: new(secret)}} {
		if _, err := d.Update(t.Context(), "site", s); !errors.Is(err, metadata.ErrNotYet) {
			t.Errorf("%+v at version 7: %v", s, err)
		}
	}
}

func TestATargetWithoutABucketWaitsForVersion8(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	s := s3Settings()
	add(t, d, "site", metadata.TargetS3, s)
	_, err := d.Update(t.Context(), "site", Settings{Bucket: new("")})
	failsWith(t, err, "cannot change")
	s.Bucket = nil
	_, err = d.Add(t.Context(), "store", metadata.TargetS3, s)
	failsWith(t, err, "upgrade is finished")
	add(t, &Directory{Registry: metadatatest.New(t, metadata.Version8), Ring: d.Ring}, "store", metadata.TargetS3, s)
}

func TestSessionTokenIsNeverDroppedSilently(t *testing.T) {
	t.Parallel()
	ctx, d := t.Context(), &Directory{Registry: metadatatest.New(t, metadata.Version8), Ring: ringOf(t, "a")}
	s := s3Settings()
	for _, token := range []string{secret + " x", secret + "\n", strings.Repeat("x", maxSessionToken+1)} {
		s.SessionToken = &token
		_, err := d.Add(ctx, "site", metadata.TargetS3, s)
		failsWith(t, err, "a session token must be")
	}
	_, err := d.Add(ctx, "hook", metadata.TargetWebhook, Settings{URL: s.URL, SessionToken: new(secret)})
	failsWith(t, err, "session-token does not apply")

	s.SessionToken = new(secret)
	add(t, d, "site", metadata.TargetS3, s)
	d.Ring = ringOf(t, "ba")
	_, err = d.Reseal(ctx)
	check(t, err)
	stored, err := d.Update(ctx, "site", Settings{Region: new("eu-west-1")})
	check(t, err)
	if c, err := d.open(stored); err != nil || c.Token != secret || !stored.HasSessionToken {
		t.Errorf("after a reseal and an update: %+v, %v", c, err)
	}

	d.Ring = ringOf(t, "c") // the key is lost
	_, err = d.Update(ctx, "site", Settings{URL: s.URL, Secret: s.Secret})
	failsWith(t, err, "give a new token too")
	if stored, err = d.Update(ctx, "site", Settings{URL: s.URL, Secret: s.Secret, SessionToken: new("")}); err != nil || stored.HasSessionToken {
		t.Errorf("after removing the token: %+v, %v", stored, err)
	}
}
