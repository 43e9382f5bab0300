package admin

// Work is the progress of one kind of background work.
type Work struct {
	Kind        string   `json:"kind"` // heal, move, narrow, scheme or scrub
	What        string   `json:"what"` // a readable description
	Unit        string   `json:"unit"` // of Done and Left: bytes or chunks
	Done        int64    `json:"done"`
	Left        int64    `json:"left"`
	SecondsLeft *float64 `json:"seconds_left"` // at the rate so far; null if there is no rate yet
	Paused      bool     `json:"paused"`

	// Stalled says that none of the work can proceed.
	Stalled bool `json:"stalled,omitempty"`
	// Waiting is the part of Left that no drive can take.
	Waiting int64 `json:"waiting,omitempty"`
}

// Growth is the rate at which drive usage grows.
type Growth struct {
	BytesPerDay int64   `json:"growth_bytes_per_day"`
	Seconds     float64 `json:"growth_seconds"` // over which that was measured; 0: not yet
}

// Space is the capacity and free space of the drives that are up and in the state "in".
type Space struct {
	CapacityBytes int64 `json:"capacity_bytes"`
	FreeBytes     int64 `json:"free_bytes"`
	Growth
	DaysToFull     *float64  `json:"days_to_full"` // null: it does not grow, or the history is too short to tell
	Fullest        *StoreRef `json:"fullest"`
	FullestPercent int       `json:"fullest_percent"`
}

// Answers summarizes the client requests of the last minutes, on the nodes that currently respond.
type Answers struct {
	Minutes int         `json:"minutes"`
	Reads   AnswerTimes `json:"reads"`
	Writes  AnswerTimes `json:"writes"`
	Failed  int64       `json:"failed"` // server errors
}

// AnswerTimes are in seconds, from the last byte of a request to the first of its answer.
type AnswerTimes struct {
	Requests    int64     `json:"requests"`
	P50         float64   `json:"p50"`
	P99         float64   `json:"p99"`
	P99ByMinute []float64 `json:"p99_by_minute"` // of a whole hour, oldest first; 0: no request
}
