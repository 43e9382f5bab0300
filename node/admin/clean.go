package admin

import (
	"context"
	"fmt"
)

// UntilHealthy says what keeps health from being ok.
func UntilHealthy(ctx context.Context, c *Client) (waits []string, err error) {
	s, err := c.Status(ctx)
	if s.Health == HealthOK {
		return nil, err
	}
	for _, r := range s.Reasons {
		waits = append(waits, r.Code+": "+r.Message)
	}
	return waits, err
}

// UntilClean says that, or what is left to heal, to move or to re-encode.
func UntilClean(ctx context.Context, c *Client) ([]string, error) {
	waits, err := UntilHealthy(ctx, c)
	if err != nil || len(waits) > 0 {
		return waits, err
	}
	list, err := c.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	left, narrow := 0, 0
	for _, n := range list.Nodes {
		if n.Heal != nil {
			left, narrow = left+n.Heal.Left, narrow+n.Heal.Narrow
		}
	}
	if left > 0 {
		waits = append(waits, fmt.Sprintf("%d chunks to heal", left))
	}
	if narrow > 0 {
		waits = append(waits, fmt.Sprintf("%d parts with a narrower scheme", narrow))
	}
	scheme, err := c.Scheme(ctx)
	for _, g := range scheme.Groups {
		if g.Scheme != scheme.Scheme && g.Parts > 0 {
			waits = append(waits, fmt.Sprintf("%d parts of scheme %s", g.Parts, g.Scheme))
		}
	}
	return waits, err
}
