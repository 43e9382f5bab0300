package transit

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"
)

const (
	maxRenewalInterval = time.Hour
	retryInterval      = 10 * time.Second // after a failed renewal or a refused login
)

// renewal says when the token from the token file is renewed next.
type renewal struct {
	token string
	due   time.Time
}

func (c *Client) sendWithTokenFile(ctx context.Context, path string, body fields) (*response, error) {
	token, err := readFile("vault_token_file", c.config.TokenFile)
	if err != nil {
		return nil, err
	}
	if !isToken(token) {
		return nil, errors.New("vault_token_file must contain one token and nothing else")
	}
	c.renewIfDue(token)
	return c.post(ctx, path, token, body)
}

// renewIfDue does not wait for the renewal, because the token works until it expires.
func (c *Client) renewIfDue(token string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	start := c.now()
	if token == c.renewal.token && start.Before(c.renewal.due) {
		return
	}
	c.renewal = renewal{token, start.Add(retryInterval)}
	c.spawn(func(ctx context.Context) {
		interval := maxRenewalInterval
		r, err := c.post(ctx, "auth/token/renew-self", token, fields{})
		if err != nil && statusOf(err) != http.StatusBadRequest { // 400 means that the token is not renewable
			return
		}
		if err == nil && r.Auth.Seconds > 0 {
			interval = min(interval, time.Duration(r.Auth.Seconds)*time.Second/3)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.renewal.token == token {
			c.renewal.due = start.Add(interval)
		}
	})
}

// spawn runs f with its own deadline, so that a caller who gives up does not cancel it for the others.
// It returns false if the client is closed. The caller holds c.mu.
func (c *Client) spawn(f func(context.Context)) bool {
	if c.open.Err() != nil {
		return false
	}
	c.background.Go(func() {
		ctx, cancel := context.WithTimeout(c.open, c.timeout)
		defer cancel()
		f(ctx)
	})
	return true
}

func isToken(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' })
}
