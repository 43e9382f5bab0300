package load

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/cmd/partload/load/store"
)

// The parts of an open upload cannot be read, and a listing does not prove that their data is intact. To verify the
// data, the upload must be completed.

// VerifyCompleting runs Verify. If there are no findings, it also completes the open uploads and reads them through
// every endpoint. It records these changes, so the ledger remains valid.
func VerifyCompleting(ctx context.Context, cfg Config, book *ledger.File, progress Progress) (*report.Verification, error) {
	v := newVerifier(cfg, progress)
	result, err := v.run(ctx, cfg, book, v.verify)
	if err != nil || result.Err() != nil || result.Listed == 0 {
		return result, err
	}
	return v.run(ctx, cfg, book, func(ctx context.Context, c *client, s *ledger.State) error {
		if err := book.Start(s.Head); err != nil {
			return err
		}
		return v.completeAll(ctx, c, s)
	})
}

// completeAll completes and verifies the uploads of a key one at a time, because each replaces the previous object.
func (v *verifier) completeAll(ctx context.Context, c *client, s *ledger.State) error {
	byKey := map[string][]*upload{}
	for name := range s.Uploads {
		if u := completable(s, name, c.cfg.Rules().MinPartSize); len(u.parts) > 0 {
			byKey[u.key] = append(byKey[u.key], u)
		}
	}
	keys := slices.Collect(maps.Keys(byKey))
	return c.inParallel(ctx, len(keys), func(ctx context.Context, c *client, i int) error {
		v.progress(i, len(keys))
		register := s.Objects[keys[i]]
		if register == nil {
			register = new(ledger.Register)
		}
		for _, u := range byKey[keys[i]] {
			if err := v.complete(ctx, c.fork(), u, register); err != nil {
				return err
			}
		}
		return nil
	})
}

func (v *verifier) complete(ctx context.Context, c *client, u *upload, r *ledger.Register) error {
	err := c.findETags(ctx, u)
	if err == nil {
		err = c.complete(ctx, u, r)
	}
	if b, breached := errors.AsType[*breach](err); breached || errors.Is(err, errGaveUp) {
		v.count(claim{}, b, err)
		return nil
	}
	if err != nil {
		return err
	}
	read := objectClaim(u.key, c.model.Allowed(r))
	return v.confirm(ctx, c, claim{listed: -int64(len(u.parts)), objects: 1, lost: report.LostPart, ask: read.ask})
}

// findETags sets the ETags of the parts, which a ledger does not have.
func (c *client) findETags(ctx context.Context, u *upload) error {
	if !u.encrypted {
		for _, p := range u.parts {
			p.etag = p.MD5()
		}
		return nil
	}
	send := func(ctx context.Context, to store.Store) (int64, error) {
		listed, err := c.listParts(ctx, to, u.key, u.id)
		for number, p := range u.parts {
			if got := listed[number]; got != nil {
				p.etag = got.ETag
			}
		}
		return 0, err
	}
	return c.do(ctx, &operation{name: "list_parts", key: u.key, upload: u.id, known: true, send: send})
}

// completable returns an upload with the parts that can become an object. The upload must be known to be open, and the
// content of each part must be known. A part below minSize is included only as the last part.
func completable(s *ledger.State, name ledger.UploadName, minSize int64) *upload {
	known, u := s.Uploads[name], &upload{key: name.Key, id: name.ID, parts: map[int]*part{}, some: true}
	u.encrypted = known.Encrypted
	if s.Model.Allowed(&known.Open).Absent {
		return u
	}
	for _, number := range slices.Backward(slices.Sorted(maps.Keys(known.Parts))) {
		a := s.Model.Allowed(known.Parts[number])
		if a.Absent || slices.ContainsFunc(a.Objects, func(o content.Object) bool { return o[0] != a.Objects[0][0] }) {
			continue
		}
		if sure := a.Objects[0][0]; sure.Size >= minSize || len(u.parts) == 0 {
			u.parts[number] = &part{Content: sure}
		}
	}
	return u
}
