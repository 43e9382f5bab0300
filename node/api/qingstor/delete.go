package qingstor

import (
	"context"
	"net/http"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

const (
	maxDeletes    = 1000
	maxDeleteBody = 8 << 20 // as many keys of 1,023 bytes, each byte escaped
)

type deleteRequest struct {
	Quiet   bool `json:"quiet"`
	Objects []struct {
		Key       *string            `json:"key"`
		VersionID metadata.VersionID `json:"version_id"`
	} `json:"objects"`
}

type deleteList struct {
	Deleted []deletedItem `json:"deleted,omitzero"` // nil: the client does not want to know
	Errors  []deleteError `json:"errors"`
}

type deletedItem struct {
	Key          string             `json:"key"`
	VersionID    metadata.VersionID `json:"version_id,omitempty"` // that was removed, or of the new marker
	DeleteMarker bool               `json:"delete_marker,omitempty"`
}

type deleteError struct {
	Key       string             `json:"key"`
	VersionID metadata.VersionID `json:"version_id,omitempty"`
	Code      string             `json:"code"`
	Message   string             `json:"message"`
}

// deleteObjects deletes objects one by one, each with its own outcome. A key
// without an object counts as deleted.
func (c *call) deleteObjects(ctx context.Context) error {
	promised, err := parseContentMD5(c.r.Header)
	if err != nil {
		return err
	}
	if promised == nil {
		return object.Refuse(object.ErrInvalid, "The header content-md5 is required")
	}
	text, err := c.document(maxDeleteBody)
	if err != nil {
		return err
	}
	keys, quiet, err := parseDelete(text)
	if err != nil {
		return err
	}
	list, err := c.deleteKeys(ctx, keys)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(list.Errors, func(e deleteError) bool { return e.Code != "permission_denied" }) && len(list.Errors) == len(keys) {
		return object.Refuse(object.ErrDenied, "%s", list.Errors[0].Message)
	}
	if quiet {
		list.Deleted = nil
	}
	return c.json(http.StatusOK, list)
}

// parseDelete reads the keys to be deleted, and whether only failures should be reported.
func parseDelete(text []byte) (keys []object.Target, quiet bool, err error) {
	if n := longestList(text); n > maxDeletes {
		return nil, false, object.Refuse(errTooManyObjects, "The request lists %d objects; the limit is %d", n, maxDeletes)
	}
	var req deleteRequest
	if err := parseJSON(text, &req); err != nil {
		return nil, false, err
	}
	if len(req.Objects) == 0 {
		return nil, false, object.Refuse(errInvalidRequest, "objects is missing or empty")
	}
	for _, o := range req.Objects {
		if o.Key == nil {
			return nil, false, object.Refuse(errInvalidRequest, "An object has no key")
		}
		keys = append(keys, object.Target{Key: *o.Key, VersionID: o.VersionID})
	}
	return keys, req.Quiet, nil
}

// deleteKeys deletes a few keys at a time, and reports the results in the order of keys. It authorizes each key
// separately, because a policy can apply to individual keys.
func (c *call) deleteKeys(ctx context.Context, keys []object.Target) (deleteList, error) {
	if err := c.body.Hold(object.DeleteManyMemory(len(keys))); err != nil {
		return deleteList{}, err
	}
	c.authorizer.ForKeys(len(keys))
	check := c.deleteRights()
	deleted, errs := c.Objects.DeleteMany(ctx, len(keys), func(i int) (object.Delete, error) {
		t := keys[i]
		if err := checkKey(t.Key); err != nil {
			return object.Delete{}, err
		}
		t.Bucket = c.bucket.Name
		return object.Delete{Target: t}, check(t)
	})
	if err := object.AllClosed(errs); err != nil {
		return deleteList{}, err
	}
	c.exchange().LogFirstFailure(c, errs)
	list := deleteList{Deleted: []deletedItem{}, Errors: []deleteError{}}
	for i, t := range keys {
		if err := errs[i]; err != nil {
			row := rowOf(err)
			list.Errors = append(list.Errors, deleteError{Key: t.Key, VersionID: t.VersionID, Code: row.code, Message: messageOf(err, row)})
			continue
		}
		list.Deleted = append(list.Deleted, deletedItem{Key: t.Key, VersionID: deleted[i].VersionID, DeleteMarker: deleted[i].DeleteMarker})
	}
	return list, nil
}
