package transit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"
)

const (
	serviceAccountTokenFile = "/var/run/secrets/kubernetes.io/serviceaccount/token"

	// deniedLoginInterval limits the logins that follow a 403, as long as they do not help.
	deniedLoginInterval = time.Minute
)

// session is the state of AppRole or Kubernetes authentication.
type session struct {
	token            string
	refresh, expires time.Time // zero if the token does not expire
	nextDeniedLogin  time.Time
	last             *login // the running or latest login
}

// login is one attempt, shared by all callers that need a token. The fields below done are set, under
// Client.mu, when it closes.
type login struct {
	secret string
	done   chan struct{}

	finished bool
	token    string
	err      error
	retry    time.Time // until then, the same secret is not sent again
}

func (c *Client) sendWithLogin(ctx context.Context, path string, body fields) (*response, error) {
	token, err := c.loginToken(ctx)
	if err != nil {
		return nil, err
	}
	r, err := c.post(ctx, path, token, body)
	if !errors.Is(err, errDenied) || !c.discard(token) {
		return r, err
	}
	if token, err = c.loginToken(ctx); err != nil {
		return nil, err
	}
	r, err = c.post(ctx, path, token, body)
	if err == nil {
		c.mu.Lock()
		c.session.nextDeniedLogin = time.Time{}
		c.mu.Unlock()
	}
	return r, err
}

// discard drops a token that got a 403, and reports whether to try again with another. A 403 does not
// say whether the token was revoked or the policy denies the request.
func (c *Client) discard(token string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &c.session
	if s.token != token {
		return true // another caller has discarded or replaced it
	}
	if c.now().Before(s.nextDeniedLogin) {
		return false
	}
	s.token, s.nextDeniedLogin = "", c.now().Add(deniedLoginInterval)
	return true
}

// loginToken returns a token. It waits for a login only if it has no valid one.
func (c *Client) loginToken(ctx context.Context) (string, error) {
	token, l, err := c.tokenOrLogin()
	if l == nil {
		return token, err
	}
	select {
	case <-l.done:
		return l.token, l.err
	case <-ctx.Done():
		return "", contextError(ctx)
	}
}

func (c *Client) tokenOrLogin() (string, *login, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, now := &c.session, c.now()
	if s.token != "" && (s.expires.IsZero() || now.Before(s.refresh)) {
		return s.token, nil, nil
	}
	l, err := c.startLogin()
	if s.token != "" && now.Before(s.expires) {
		s.refresh = now.Add(min(retryInterval, s.expires.Sub(now))) // in case this login fails
		return s.token, nil, nil
	}
	return "", l, err
}

// startLogin returns the running login, a recently refused one, or a new one. The caller holds c.mu.
func (c *Client) startLogin() (*login, error) {
	last := c.session.last
	if last != nil && !last.finished {
		return last, nil
	}
	m := c.config.method()
	secret, err := readFile(m.fileSetting, m.file)
	if err != nil {
		return nil, err
	}
	start := c.now()
	if last != nil && last.secret == secret && start.Before(last.retry) {
		return last, nil
	}
	l := &login{secret: secret, done: make(chan struct{})}
	started := c.spawn(func(ctx context.Context) {
		r, err := c.post(ctx, "auth/"+m.mount+"/login", "", fields{m.roleField: m.role, m.secretField: secret})
		if err == nil && !isToken(r.Auth.Token) {
			err = errBadResponse
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		defer close(l.done)
		l.finished = true
		switch status := statusOf(err); {
		case err == nil:
			l.token = r.Auth.Token
			c.session.accept(l.token, start, time.Duration(r.Auth.Seconds)*time.Second)
		case status == http.StatusBadRequest || status == http.StatusForbidden || status == http.StatusInternalServerError:
			l.err = m.refusal(status)
			l.retry = c.now().Add(retryInterval)
		default:
			l.err = err
		}
	})
	if !started {
		return nil, errClosed
	}
	c.session.last = l
	return l, nil
}

func (s *session) accept(token string, issued time.Time, ttl time.Duration) {
	s.token, s.refresh, s.expires = token, time.Time{}, time.Time{}
	if ttl > 0 {
		s.refresh, s.expires = issued.Add(ttl/3*2), issued.Add(ttl/10*9)
	}
}

// method describes a way to log in.
type method struct {
	name, mount                    string
	role, roleField, roleSetting   string
	file, secretField, fileSetting string
}

func (m method) refusal(status int) error {
	check := fmt.Sprintf("check %s, %s and vault_auth_mount", m.roleSetting, m.fileSetting)
	if m.name == "AppRole" && status == http.StatusForbidden {
		check += ", and whether failed logins have locked the role (sys/locked-users)"
	}
	return fmt.Errorf("Vault refused the %s login (HTTP %d): %s", m.name, status, check)
}

func (c Config) method() method {
	if c.AppRoleID != "" {
		return method{
			"AppRole", cmp.Or(c.AuthMount, "approle"),
			c.AppRoleID, "role_id", "vault_approle_id",
			c.AppRoleSecretFile, "secret_id", "vault_approle_secret_file",
		}
	}
	return method{
		"Kubernetes", cmp.Or(c.AuthMount, "kubernetes"),
		c.KubernetesRole, "role", "vault_kubernetes_role",
		cmp.Or(c.KubernetesTokenFile, serviceAccountTokenFile), "jwt", "vault_kubernetes_token_file",
	}
}
