package admin

// InactiveSettings describes the QingStor notification, replication, mirror and logging settings
// that an earlier release stored. They have no effect until they are put again.
type InactiveSettings struct {
	Count int               `json:"count"`
	First []InactiveSetting `json:"first"` // the first NamedInactiveSettings, by bucket
}

// NamedInactiveSettings is how many settings a status names.
const NamedInactiveSettings = 10

// InactiveSetting is one such setting. Support bundles hash the bucket's name, which they recognize
// by its field name and by its quotes in a message.
type InactiveSetting struct {
	Bucket  string `json:"bucket"`
	Setting string `json:"setting"`
}
