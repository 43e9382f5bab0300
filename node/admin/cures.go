package admin

// The commands that health suggests after the loss of a drive or a node. Each is suggested
// only where the cluster would accept it. advice.go decides when the destructive ones are shown.

// LostStore is a drive that is offline and has not been marked dead.
type LostStore struct {
	StoreRef
	Needed bool `json:"needed"`        // it holds slots, or chunks that other drives still lack
	Out    bool `json:"out,omitempty"` // it is marked out, so its data is already being rebuilt
}
