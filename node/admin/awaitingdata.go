package admin

// AwaitingData counts the parts of a restored cluster that "partctl backup repair" has not stored yet.
type AwaitingData struct {
	Parts int64 `json:"parts"`
	Bytes int64 `json:"bytes"`
}
