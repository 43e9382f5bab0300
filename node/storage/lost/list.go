package lost

import (
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// List returns one page of the objects that consist of the uploads, by bucket and key. after is the
// Next of the previous page. It holds at most two pages in memory, however many copies there are.
func List(ctx context.Context, registry *metadata.Raft, uploads []layout.UploadID, after string, limit int) (admin.LostList, error) {
	list := admin.LostList{Objects: []admin.LostObject{}}
	cursor, err := base64.RawURLEncoding.DecodeString(after)
	if err != nil || after != "" && !slices.Contains(cursor, 0) {
		return list, fmt.Errorf("%w: after must be the value of next in the previous page", admin.ErrInvalid)
	}
	wanted := map[layout.UploadID]bool{}
	for _, id := range uploads {
		wanted[id] = true
	}
	found := map[string]admin.LostObject{}
	trim := func() []string {
		order := slices.Sorted(maps.Keys(found))
		if len(order) <= limit {
			return order
		}
		for _, at := range order[limit:] {
			delete(found, at)
		}
		list.Next = base64.RawURLEncoding.EncodeToString([]byte(order[limit-1]))
		return order[:limit]
	}
	err = registry.EachOwner(ctx, wanted, func(o metadata.Object, open bool) {
		one := admin.LostObject{Bucket: o.Bucket, Key: o.Key, VersionID: o.Version(), Size: o.Size}
		if open {
			one.VersionID, one.UploadID = "", o.ID.String()
		}
		if at := strings.Join([]string{o.Bucket, o.Key, string(one.VersionID), one.UploadID}, "\x00"); at > string(cursor) {
			found[at] = one
		}
		if len(found) >= 2*limit {
			trim()
		}
	})
	for _, at := range trim() {
		list.Objects = append(list.Objects, found[at])
	}
	return list, err
}
