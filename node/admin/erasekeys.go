package admin

import "github.com/partstore/partstore/metadata"

// ErasedKeys is the response of EraseOldKeys.
type ErasedKeys struct {
	IDs    []string `json:"ids"`              // of the keys that were erased on at least one node
	Failed []Silent `json:"failed,omitempty"` // the nodes that may still have an old key
}

// EraseOldKeys makes each node back up the registry, and erase from its secrets.json the key-encryption keys that its
// settings have replaced. A node refuses if a record needs such a key.
var EraseOldKeys = changes[None, ErasedKeys]("POST /v1/keys/erase-old", metadata.EventKey, "erase old key-encryption keys").
	loads(metadata.AllKeys | metadata.AllItems)
