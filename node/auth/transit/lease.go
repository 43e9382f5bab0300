package transit

import (
	"context"
	"net/http"
	"time"
)

const (
	minRenewalInterval = time.Second // the service counts in whole seconds
	maxRenewalInterval = time.Hour
	retryInterval      = 10 * time.Second // after a failed renewal or login
)

// lease is a token, from the token file or from a login, with what is known of its lifetime. Client.mu guards all
// fields but token, which never changes.
type lease struct {
	token string

	ttl     time.Duration // that the service last granted
	expires time.Time     // zero if that is unknown, or if the token does not expire
	final   bool          // renewals do not move expires any further

	renewAt  time.Time
	renewing bool
}

// lasts reports whether there is a token, and it is still valid at a time.
func (l *lease) lasts(until time.Time) bool {
	return l != nil && (l.expires.IsZero() || until.Before(l.expires))
}

// grant records the result of a login or a renewal.
func (l *lease) grant(at time.Time, ttl time.Duration) {
	l.renewAt = at.Add(maxRenewalInterval)
	if ttl == 0 && l.expires.IsZero() {
		return
	}
	l.final = ttl < l.ttl || ttl == 0 // the service shortens a renewal that would pass the maximum TTL
	l.ttl, l.expires = ttl, at.Add(ttl)
	l.schedule(at, maxRenewalInterval)
}

// schedule plans the next renewal after a third of the time that is left, or after wait if that is sooner.
func (l *lease) schedule(now time.Time, wait time.Duration) {
	if left := l.expires.Sub(now); left > 0 {
		wait = min(wait, max(left/3, minRenewalInterval))
	}
	l.renewAt = now.Add(wait)
}

// renewIfDue does not wait for the renewal, because the token works until it expires. The caller holds c.mu.
func (c *Client) renewIfDue(l *lease) {
	if l.renewing || c.now().Before(l.renewAt) {
		return
	}
	unknown := l.expires.IsZero()
	l.renewing = c.spawn(func(ctx context.Context) {
		if unknown {
			c.lookUp(ctx, l)
		}
		c.renew(ctx, l)
	})
}

// lookUp asks for the lifetime of a token. A renewal does not tell it if the token is not renewable.
func (c *Client) lookUp(ctx context.Context, l *lease) {
	start := c.now()
	r, err := c.request(ctx, http.MethodGet, "auth/token/lookup-self", l.token, nil)
	if err != nil || r.Data.TTL == 0 { // the policy need not allow the lookup
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	l.ttl, l.expires = r.Data.CreationTTL.duration(), start.Add(r.Data.TTL.duration())
}

func (c *Client) renew(ctx context.Context, l *lease) {
	start := c.now()
	r, err := c.request(ctx, http.MethodPost, "auth/token/renew-self", l.token, fields{})
	c.mu.Lock()
	defer c.mu.Unlock()
	l.renewing = false
	switch status := statusOf(err); {
	case err == nil:
		l.grant(start, r.Auth.TTL.duration())
	case status == http.StatusBadRequest: // the token is not renewable
		l.final = true
		l.renewAt = start.Add(maxRenewalInterval)
	case status == http.StatusForbidden: // the operator may still correct the policy
		l.final = true
		l.schedule(c.now(), retryInterval)
	default:
		l.schedule(c.now(), retryInterval)
	}
}
