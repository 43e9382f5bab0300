package replica

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/remote"
)

// maxPartLine limits the description of one part, in bytes.
const maxPartLine = 256

// storedPart describes one part of a version in the replica.
type storedPart struct {
	number   layout.PartNumber
	size     int64
	md5      metadata.ETag
	checksum checksum.Algorithm
}

func encodePart(p *metadata.Part) string {
	f := fields{}
	f.number("number", uint64(p.Number))
	f.number("size", uint64(p.Size))
	f.id("md5", layout.RequestID(p.ETag))
	f.number("algorithm", uint64(p.Checksum.Algorithm))
	return f.encode()
}

func parsePart(line string) (storedPart, error) {
	f := parseForm(line)
	p := storedPart{
		number: layout.PartNumber(f.number("number", uint64(layout.MaxPartNumber))), size: int64(f.number("size", metadata.MaxPartSize)),
		md5: metadata.ETag(f.id("md5")), checksum: checksum.Algorithm(f.number("algorithm", 255)),
	}
	if f.err == nil && p.checksum != 0 && !p.checksum.Known() {
		f.err = errors.New("the checksum algorithm is unknown")
	}
	return p, f.err
}

// CopyBack gives the source bucket the versions of a key that only the replica has, with their IDs and
// times. It never replaces or hides a version that was written later, and reports a conflict instead.
// It does not change the replica. With dryRun it changes nothing.
func (s *Sender) CopyBack(ctx context.Context, dest *remote.Client, c metadata.Consumer, key string, dryRun bool, report func(Effect)) error {
	ctx = kms.WithUser(ctx, c.Owner)
	from := client{dest: dest, source: c.Feed}
	has, err := from.versions(ctx, key, 0)
	for i := len(has) - 1; i >= 0 && err == nil; i-- { // oldest first, so that each supersedes the one before
		effect := Effect{Key: key, Version: has[i].ID}
		if effect.Action, effect.Reason, err = s.copyBack(ctx, from, c, has[i], dryRun); err != nil || effect.Action == "" {
			continue
		}
		effect.Reason = cmp.Or(effect.Reason, has[i].markerNote())
		if report(effect); i == 0 && effect.Action == ActionCopy {
			err = s.checkOrder(ctx, from, c, has[0], report)
		}
	}
	return err
}

// checkOrder reports a conflict if the replica's current version sorts below one that was written
// earlier. That happens while a restore has left the change numbers ahead of the clock.
func (s *Sender) checkOrder(ctx context.Context, from client, c metadata.Consumer, e entry, report func(Effect)) error {
	own, found, err := currentVersion(ctx, s.Objects, c.Bucket, e.Key)
	if err != nil || !found || own.Seq <= e.Seq {
		return err
	}
	v, _, err := from.describe(ctx, e)
	if err == nil && v.Modified.After(own.Modified) {
		report(Effect{Key: e.Key, Version: e.ID, Action: ActionConflict,
			Reason: "it is newer than this bucket's current version, but does not become current; repeat that write or delete here"})
	}
	return err
}

func (s *Sender) copyBack(ctx context.Context, from client, c metadata.Consumer, e entry, dryRun bool) (_ Action, reason string, _ error) {
	w := metadata.ReplicaWrite{Op: metadata.ReplicaRecover}
	switch own, err := s.Registry.ObjectVersion(ctx, c.Bucket, e.Key, e.ID); {
	case err == nil && (e.ID != metadata.NullVersion || e.Content == entryOf(&own).Content):
		return "", "", nil
	case err == nil:
		w.Seen = &own
	case !isAbsent(err):
		return "", "", err
	}
	if e.Content == damagedContent {
		return ActionConflict, "it is damaged in the replica", nil
	}
	v, parts, err := from.describe(ctx, e)
	action := ActionCopy
	switch {
	case remote.AboutKMSKey(err):
		return ActionConflict, "the replica cannot decrypt it: " + err.Error(), nil
	case err != nil:
		return "", "", err
	case v.SSE.Encrypts() && !from.dest.Secure():
		return ActionConflict, "it is encrypted with SSE-S3 or SSE-KMS, so the target's URL must use https", nil
	case w.Seen != nil && !v.Modified.After(w.Seen.Modified):
		return ActionConflict, "this bucket has a newer object in its place", nil
	case w.Seen != nil:
		action = ActionOverwrite
	}
	if v.SSE.IsKMS() {
		if _, err := s.Objects.ResolveKMSKey(ctx, v.SSE); kms.Unusable(err) || errors.Is(err, metadata.ErrNotYet) {
			return ActionConflict, fmt.Sprintf("the bucket's owner cannot use the KMS key %q here: %v", v.SSE.KeyName(), err), nil
		}
	}
	if dryRun {
		return action, "", nil
	}
	// The names of the bucket and the target may belong to another user by now.
	if _, err := feedBucket(ctx, s.Objects, c.Bucket, c.Feed); err != nil {
		return "", "", err
	}
	v.Bucket, v.Key = c.Bucket, e.Key
	w.Version, w.Versioning = v.Object, v.Versioning
	switch err := s.fetch(ctx, from.dest, &v, parts, w); {
	case errors.Is(err, metadata.ErrReplicaDiverged), errors.Is(err, metadata.ErrObjectChanged):
		return ActionConflict, "it would replace or hide a newer version of this bucket", nil
	case errors.Is(err, metadata.ErrObjectLocked), errors.Is(err, metadata.ErrLockNotEnabled), errors.Is(err, object.ErrBadDigest),
		kms.Unusable(err), remote.AboutKMSKey(err):
		return ActionConflict, err.Error(), nil
	default:
		return action, "", err
	}
}

// describe returns a version of the replica, and its parts.
func (c client) describe(ctx context.Context, e entry) (v version, parts []storedPart, err error) {
	resp, err := c.do(ctx, opDescribe, remote.Request{Method: http.MethodGet, Query: url.Values{KeyParameter: {e.Key}, VersionParameter: {string(e.ID)}}})
	if remote.Status(err) == http.StatusForbidden && !remote.AboutKMSKey(err) {
		err = fmt.Errorf("%w; the target's key needs s3:GetObjectVersion", err)
	}
	if err != nil {
		return v, nil, err
	}
	defer resp.Body.Close()
	if v, err = parseVersion(resp.Header.Get(versionHeader)); err != nil || v.Version() != e.ID {
		return v, nil, fmt.Errorf("the replica describes version %s wrongly: %w", e.ID, cmp.Or(err, remote.ErrMalformed))
	}
	lines := bufio.NewScanner(io.LimitReader(resp.Body, maxPartLine*(int64(layout.MaxPartNumber)+2)))
	for lines.Scan() && lines.Text() != endOfList && err == nil {
		var p storedPart
		p, err = parsePart(lines.Text())
		parts = append(parts, p)
	}
	if err == nil && lines.Text() != endOfList {
		err = cmp.Or(lines.Err(), io.ErrUnexpectedEOF)
	}
	return v, parts, err
}

// fetch reads the bytes of a version from the replica with plain S3 requests, and proposes w with them.
func (s *Sender) fetch(ctx context.Context, dest *remote.Client, v *version, parts []storedPart, w metadata.ReplicaWrite) (err error) {
	adopt := func(c metadata.Content) error {
		w.Content = &c
		return s.Registry.WriteReplica(ctx, w)
	}
	draft := object.ContentDraft{Bucket: v.Bucket, Key: v.Key, SSE: v.SSE}
	switch {
	case v.DeleteMarker:
		return s.Registry.WriteReplica(ctx, w)
	case len(parts) == 0:
		return s.Objects.PutContent(ctx, draft, object.Payload{Body: http.NoBody}, adopt)
	case len(parts) == 1 && !v.Checksum.Composite:
		return readPart(ctx, dest, v, 0, parts[0], func(p object.Payload) error { return s.Objects.PutContent(ctx, draft, p, adopt) })
	}
	u, err := s.Objects.BeginContent(ctx, draft)
	if err != nil {
		return err
	}
	var offset int64
	for i := 0; i < len(parts) && err == nil; i, offset = i+1, offset+parts[i].size {
		err = readPart(ctx, dest, v, offset, parts[i], func(p object.Payload) error {
			_, err := s.Objects.PutContentPart(ctx, u, parts[i].number, p)
			return err
		})
	}
	if err == nil {
		err = adopt(metadata.Content{ID: u.ID, Parts: len(parts)})
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		_ = s.Objects.Abort(ctx, u.UploadRef) // otherwise it expires
	}
	return err
}

// readPart passes one part to store, which verifies its MD5.
func readPart(ctx context.Context, dest *remote.Client, v *version, offset int64, part storedPart, store func(object.Payload) error) error {
	p := object.Payload{Body: http.NoBody, Size: part.size}
	if part.size > 0 {
		resp, err := dest.Do(ctx, remote.Request{
			Method: http.MethodGet, Key: v.Key, Query: url.Values{"versionId": {string(v.Version())}},
			Header: http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", offset, offset+part.size-1)}},
		})
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		p.Body, p.MD5 = io.LimitReader(resp.Body, part.size), &part.md5
	}
	if part.checksum != 0 {
		p.DefaultChecksum(part.checksum)
	}
	return store(p)
}
