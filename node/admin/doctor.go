package admin

import "context"

// Check is one thing that was examined on a node.
type Check struct {
	Node  string `json:"node"`
	Check string `json:"check"`
	OK    bool   `json:"ok"`
	Found string `json:"found"`
	Cure  string `json:"cure,omitempty"` // unless it passed

	// Warning marks a check that is OK and found a risk. It has a Cure.
	Warning bool `json:"warning,omitempty"`
}

// Passed reports whether the check found neither a failure nor a risk.
func (c Check) Passed() bool { return c.OK && !c.Warning }

// Verdict is PASS, WARN or FAIL.
func (c Check) Verdict() string {
	switch {
	case !c.OK:
		return "FAIL"
	case c.Warning:
		return "WARN"
	}
	return "PASS"
}

// Diagnosis is the answer to "doctor".
type Diagnosis struct {
	OK     bool    `json:"ok"` // all checks are OK
	Checks []Check `json:"checks"`
}

// RunDoctor has every node check its setup.
var RunDoctor = shows[None, Diagnosis]("GET /v1/doctor").beforeStart()

// Doctor has every node examine itself.
func (c *Client) Doctor(ctx context.Context) (Diagnosis, error) {
	return RunDoctor.Call(ctx, c, None{})
}
