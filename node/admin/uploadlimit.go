package admin

// LimitKind says what kind of thing uploads wait for.
type LimitKind string

// The values of LimitKind.
const (
	LimitLink  LimitKind = "link"
	LimitDrive LimitKind = "drive"
	LimitQueue LimitKind = "queue"
	LimitNode  LimitKind = "node" // its CPUs or its drives
)

// UploadLimit is something that uploads have recently waited for.
type UploadLimit struct {
	Kind    LimitKind `json:"kind"`
	Nodes   []NodeRef `json:"nodes"`
	Message string    `json:"message"`
	// Slow is set if it is much slower than others of its kind, which is also a finding. Otherwise it is merely at full load.
	Slow bool `json:"slow,omitempty"`
}
