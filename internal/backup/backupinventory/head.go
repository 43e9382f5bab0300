package backupinventory

import "encoding/json"

// Head is the first row of an inventory. It is JSON, so that later releases can add fields.
type Head struct {
	Format int  `json:"format"`
	Unit   Unit `json:"unit"`
	Summary
}

// Encode returns the value of the row.
func (h *Head) Encode() ([]byte, error) { return json.Marshal(h) }

// Decode is the inverse of Encode. It sets Format even if other fields have changed their types.
func (h *Head) Decode(value []byte) error { return json.Unmarshal(value, h) }
