package admin

import "time"

// ExpiringKeys describes the working access keys that expire within a week.
type ExpiringKeys struct {
	Count int           `json:"count"`
	First []ExpiringKey `json:"first"` // the NamedExpiringKeys that expire first
}

// NamedExpiringKeys is how many keys a status names.
const NamedExpiringKeys = 3

// ExpiringKey is an access key and its expiry. Support bundles hash the ID, which they recognize by
// its field name and by its quotes in a message.
type ExpiringKey struct {
	ID      string    `json:"access_key_id"`
	Expires time.Time `json:"expires"`
}
