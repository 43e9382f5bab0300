package transit

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// warningPeriod is how long before the end of a token from the token file TokenWarning reports it.
const warningPeriod = 7 * 24 * time.Hour

// KeepAlive starts a renewal or a login if one is due, and does not wait for it.
func (c *Client) KeepAlive() {
	// The next call reports any error.
	if c.config.TokenFile != "" {
		_, _ = c.fileToken()
	} else {
		_, _, _ = c.tokenOrLogin()
	}
}

// TokenWarning says why the client will be left without a token unless the operator acts, or returns "". It does
// not call the service.
func (c *Client) TokenWarning() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	l, now := c.lease, c.now()
	if !l.lasts(now) { // calls report this
		return ""
	}
	end := l.expires.UTC().Format(time.RFC3339)
	switch failure := c.session.failure; {
	case failure != nil && l.final:
		return fmt.Sprintf("the token expires at %s, and the node cannot get another: %v", end, failure)
	case failure != nil:
		return fmt.Sprintf("the node cannot get another token: %v", failure)
	case c.config.TokenFile != "" && l.final && !l.lasts(now.Add(warningPeriod)):
		return fmt.Sprintf("the token in vault_token_file expires at %s, because it reaches its maximum lifetime or cannot be renewed", end)
	}
	return ""
}

func (c *Client) sendWithTokenFile(ctx context.Context, path string, body fields) (*response, error) {
	token, err := c.fileToken()
	if err != nil {
		return nil, err
	}
	return c.post(ctx, path, token, body)
}

// fileToken reads the token file, and renews its token if that is due.
func (c *Client) fileToken() (string, error) {
	token, err := readFile("vault_token_file", c.config.TokenFile)
	if err != nil {
		return "", err
	}
	if !isToken(token) {
		return "", errors.New("vault_token_file must contain one token and nothing else")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lease == nil || c.lease.token != token {
		c.lease = &lease{token: token}
	}
	c.renewIfDue(c.lease)
	return token, nil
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
