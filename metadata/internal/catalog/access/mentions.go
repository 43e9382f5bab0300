package access

import (
	"bytes"
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Mentions is the result of searching for a word in all named policies and key scopes. A scope is a policy that
// limits one access key. The search does not parse the JSON documents. A \u escape could stand for any letter, so
// every document with such an escape counts as a match. The result may therefore include documents that do not
// contain the word.
type Mentions struct {
	Policies []NamedPolicy
	Keys     []*Principal // the keys whose scope may contain the word, each with its user and policies
}

var mentions = txn.CachedQuery[*Mentions]{Table: txn.AccessTable, Load: loadMentions}

// Mentions searches all named policies and key scopes for word, ignoring case. word must be in lower case. The
// result may be stale by up to txn.PermissionsAge. It is cached until a user, key or policy changes, and must not be
// modified.
func (r *Catalog) Mentions(ctx context.Context, word string) (*Mentions, error) {
	return mentions.Run(ctx, r.db, &r.mentions, word, txn.ReadRecent)
}

func loadMentions(rows pebble.Reader, word string) (*Mentions, int, error) {
	mayContain := func(document []byte) bool { // a JSON \u escape could hide any letter
		return bytes.Contains(bytes.ToLower(document), []byte(word)) || bytes.Contains(document, []byte(`\u`))
	}
	found, size := &Mentions{}, 0
	var keys []AccessKey
	err := errors.Join(
		txn.Each(rows, txn.RowAccess, (*AccessKey).Code, func(k AccessKey) {
			if mayContain(k.Scope) {
				keys = append(keys, k)
			}
		}),
		eachItem(rows, func(p NamedPolicy) {
			if mayContain(p.Document) {
				found.Policies, size = append(found.Policies, p), size+len(p.Document)
			}
		}),
	)
	if err != nil {
		return nil, 0, err
	}
	holders := map[string]*Principal{} // by user ID, so that each user's policies are loaded once
	for i, k := range keys {
		if holders[k.User] == nil {
			holder, n, err := loadPrincipal(rows, nil, k.User)
			if err != nil {
				return nil, 0, err
			}
			holders[k.User], size = holder, size+n
		}
		p := *holders[k.User]
		p.Key = &keys[i]
		found.Keys, size = append(found.Keys, &p), size+len(k.Scope)
	}
	return found, size, nil
}
