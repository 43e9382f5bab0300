package transfer

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// PastEntry is an object or a folder that existed at an earlier time.
type PastEntry struct {
	Key    string
	Folder bool // the other fields are empty
	Lost   bool // its version was deleted permanently, so a restore skips it; the other fields are empty

	Version  objects.VersionID
	Size     int64
	Modified time.Time
	Differs  bool // a restore brings this version back
	Deleted  bool // the key has a delete marker now
}

// ListPast lists req.Prefix with the delimiter "/", as a restore to req.To would leave it. It returns
// the entries that follow the entry after, and fewer than limit only if there are no more. It does
// not check whether a restore is allowed.
func (r *Catalog) ListPast(ctx context.Context, req RestoreRequest, after string, limit int) (all []PastEntry, _ error) {
	for from := beyond(req.Prefix, after); from != "" && len(all) < limit; {
		page, err := txn.Query(ctx, r.db, func(rows pebble.Reader) (pastPage, error) { return listPast(rows, req, from, limit-len(all)) })
		if err = errors.Join(err, ctx.Err()); err != nil {
			return nil, err
		}
		all, from = append(all, page.entries...), page.next
	}
	return all, nil
}

// subfolder returns the folder directly below prefix that contains key, without its final slash.
func subfolder(prefix, key string) (string, bool) {
	rest, inside := strings.CutPrefix(key, prefix)
	name, _, found := strings.Cut(rest, "/")
	return prefix + name, inside && found
}

// beyond returns the first key after the entry that key belongs to.
func beyond(prefix, key string) string {
	if folder, ok := subfolder(prefix, key); ok {
		return folder + "0" // the character after "/"
	}
	return key + "\x00"
}

type pastPage struct {
	entries []PastEntry
	next    string // the first key that was not checked; "" at the end
}

// listPast checks a limited number of keys, so that it does not hold its snapshot for long.
func listPast(rows pebble.Reader, req RestoreRequest, from string, limit int) (page pastPage, err error) {
	past, cursor, err := openPast(rows, req)
	if err != nil {
		return page, err
	}
	defer func() { err = errors.Join(err, cursor.Close()) }()
	for ok, checked := cursor.Seek(from), 0; ok; checked++ {
		if checked == maxRestoreChecks || len(page.entries) == limit {
			page.next = cursor.Key
			break
		}
		entry, existed, err := past.entry(cursor)
		if err != nil {
			return page, err
		}
		if !existed {
			ok = cursor.NextKey()
			continue
		}
		if folder, below := subfolder(req.Prefix, entry.Key); below {
			entry = PastEntry{Key: folder + "/", Folder: true}
		}
		page.entries = append(page.entries, entry)
		ok = cursor.Seek(beyond(req.Prefix, entry.Key))
	}
	return page, nil
}

// entry describes the cursor's key at the time. It asks a RestorePlan, so that the two always agree.
func (s *PastState) entry(cursor *objects.VersionCursor) (_ PastEntry, existed bool, _ error) {
	current, err := cursor.Version()
	if err != nil {
		return PastEntry{}, false, err
	}
	var plan RestorePlan
	then := &current
	if !s.includes(&current.Object) {
		if then, _, err = s.Noncurrent(cursor, current.Seq); err != nil {
			return PastEntry{}, false, err
		}
		plan.add(&current.Object, then, s.To)
	}
	switch {
	case len(plan.Skipped) > 0:
		return PastEntry{Key: current.Key, Lost: true}, true, nil
	case then == nil || then.DeleteMarker:
		return PastEntry{}, false, nil
	}
	return PastEntry{
		Key: current.Key, Version: then.Version(), Size: then.Size, Modified: then.Modified,
		Differs: len(plan.Changes) > 0, Deleted: current.DeleteMarker,
	}, true, nil
}
