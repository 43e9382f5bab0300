package provision

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
)

// Record is a node's memory of the document that it last started with. It tells an edit of the document, which the
// node applies even at an equal revision, from a change in the registry, which a restart must not undo.
//
// An edit is applied once. It stays pending, also across restarts, while its item has a conflict.
type Record struct {
	stored  storedRecord
	pending map[string]string // the new digests of edited items
}

// storedRecord is part of the formats. Its digests are salted, because they cover secrets.
type storedRecord struct {
	Salt  string            `json:"salt"`
	Items map[string]string `json:"items"` // digests, by item.recordKey
}

// NewRecord compares a plan with the result of an earlier Encode. If that is empty, no item counts as edited.
func NewRecord(p *Plan, encoded []byte) (*Record, error) {
	last := storedRecord{Salt: rand.Text()}
	if len(encoded) > 0 {
		if err := json.Unmarshal(encoded, &last); err != nil || last.Items == nil {
			return nil, errors.New("the record of the last provisioning document is malformed")
		}
	}
	r := &Record{stored: storedRecord{last.Salt, map[string]string{}}, pending: map[string]string{}}
	for _, it := range p.items {
		text, err := json.Marshal(it.source)
		if err != nil {
			return nil, it.invalid(err)
		}
		mac := hmac.New(sha256.New, []byte(last.Salt))
		mac.Write(text)
		key, digest := it.recordKey(), hex.EncodeToString(mac.Sum(nil))
		if last.Items != nil && last.Items[key] != digest {
			r.pending[key], digest = digest, last.Items[key]
		}
		r.stored.Items[key] = digest
	}
	return r, nil
}

// Encode returns what the next start passes to NewRecord.
func (r *Record) Encode() ([]byte, error) { return json.Marshal(r.stored) }

func (it item) recordKey() string { return fmt.Sprintf("%s %s", it.kind, it.Name) }

func (r *Record) edited(it item) bool { return r != nil && r.pending[it.recordKey()] != "" }

// settle notes that the edit of an item, if it has one, is not to be applied again.
func (r *Record) settle(it item) {
	if key := it.recordKey(); r.edited(it) {
		r.stored.Items[key] = r.pending[key]
		delete(r.pending, key)
	}
}
