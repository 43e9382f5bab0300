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

// PastEntry is an object or folder in the listing of a versioned bucket as of an earlier time. Such a listing
// previews a point-in-time restore.
type PastEntry struct {
	Key    string
	Folder bool // if set, all fields except Key are zero
	// the version that the key had at the earlier time was permanently deleted; if set, the fields below are zero
	Lost bool

	Version  objects.VersionID
	Size     int64
	Modified time.Time
	Differs  bool // the key has changed since the earlier time, so a restore would bring this version back
	Deleted  bool // the key has been deleted since the earlier time: its current version is a delete marker
}

// ListPast lists the objects and folders directly under req.Prefix, as a restore to the time req.To would leave
// them. A folder is a common prefix that ends in "/". ListPast returns up to limit entries whose keys are greater
// than afterKey, and fewer only if the listing ends. It does not check whether a restore is allowed.
func (r *Catalog) ListPast(ctx context.Context, req RestoreRequest, afterKey string, limit int) (all []PastEntry, _ error) {
	for from := beyond(req.Prefix, afterKey); from != "" && len(all) < limit; {
		page, err := txn.Query(ctx, r.db, func(rows pebble.Reader) (pastPage, error) { return listPast(rows, req, from, limit-len(all)) })
		if err = errors.Join(err, ctx.Err()); err != nil {
			return nil, err
		}
		all, from = append(all, page.entries...), page.next
	}
	return all, nil
}

// subfolder returns the folder directly below prefix that contains key, without the folder's final slash. It
// returns false if key is in no such folder.
func subfolder(prefix, key string) (string, bool) {
	rest, inside := strings.CutPrefix(key, prefix)
	name, _, found := strings.Cut(rest, "/")
	return prefix + name, inside && found
}

// beyond returns the position at which a listing continues after key. If key is in a subfolder of prefix, the
// position is after that whole subfolder.
func beyond(prefix, key string) string {
	if folder, ok := subfolder(prefix, key); ok {
		return folder + "0" // "0" follows "/" in byte order, so this sorts after every key in the folder
	}
	return key + "\x00"
}

type pastPage struct {
	entries []PastEntry
	next    string // the first key that was not checked; "" at the end
}

// listPast returns one page of the listing. It checks at most maxRestoreChecks keys, so that it does not hold its
// database snapshot for long.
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

// entry describes the state that the cursor's key had at the time s.To. existed is false if the key had no object
// then. entry uses RestorePlan.add, the same function that plans the change of a key in a real restore, so that
// the listing always agrees with what a restore would do.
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
