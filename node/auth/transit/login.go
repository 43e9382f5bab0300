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

	// maxRetryInterval limits the time between refused logins that cannot lock a role.
	maxRetryInterval = time.Minute
	// lockoutReset is how long no login of a role must fail before the service, by default, forgets the failures.
	lockoutReset = 15 * time.Minute
	// lockoutRound is the time between logins with a refused secret ID. It is longer than lockoutReset.
	lockoutRound = 20 * time.Minute
)

// session is the state of AppRole or Kubernetes authentication.
type session struct {
	minTimeLeft     time.Duration // a token with less time left is replaced
	nextDeniedLogin time.Time
	last            *login // the running or latest login
	failure         error  // why logins fail; nil after one that succeeded

	// These describe the secret of the last login.
	worked   bool
	refusals int // in a row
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
	token, l, err := c.tokenOrLogin()
	if l != nil {
		token, err = l.wait(ctx)
	}
	if err != nil {
		return nil, err
	}
	r, denial := c.post(ctx, path, token, body)
	if !errors.Is(denial, errDenied) {
		return r, denial
	}
	token, l, err = c.replacement(token)
	if l != nil {
		token, err = l.wait(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; with the previous token, %w", err, denial)
	}
	if token == "" {
		return nil, denial
	}
	r, err = c.post(ctx, path, token, body)
	if err == nil {
		c.mu.Lock()
		c.session.nextDeniedLogin = time.Time{}
		c.mu.Unlock()
	}
	return r, err
}

func (l *login) wait(ctx context.Context) (token string, err error) {
	select {
	case <-l.done:
		return l.token, l.err
	case <-ctx.Done():
		return "", contextError(ctx)
	}
}

// replacement returns another token for one that got a 403, or a login to wait for, or neither. A 403 does not say
// whether the token was revoked or the policy denies the request, so the token is kept until a login succeeds.
func (c *Client) replacement(denied string) (string, *login, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &c.session
	if c.lease.token != denied {
		return c.lease.token, nil, nil
	}
	if s.last.finished && s.failure == nil && c.now().Before(s.nextDeniedLogin) {
		return "", nil, nil
	}
	s.nextDeniedLogin = c.now().Add(deniedLoginInterval)
	l, err := c.startLogin()
	return "", l, err
}

// tokenOrLogin returns a valid token, or else a login to wait for. It prefers a renewal to a login, because the
// secret may have expired.
func (c *Client) tokenOrLogin() (string, *login, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	if !c.lease.lasts(now) {
		l, err := c.startLogin()
		return "", l, err
	}
	c.renewIfDue(c.lease)
	mayGrow := c.lease.renewing && !c.lease.final
	endsSoon := !mayGrow && !c.lease.lasts(now.Add(c.session.minTimeLeft))
	if endsSoon || c.session.failure != nil {
		_, _ = c.startLogin() // TokenWarning reports a failure
	}
	return c.lease.token, nil, nil
}

// startLogin returns the running login, a recently refused one, or a new one. The caller holds c.mu.
func (c *Client) startLogin() (*login, error) {
	s := &c.session
	if s.last != nil && !s.last.finished {
		return s.last, nil
	}
	m := c.config.method()
	secret, err := readFile(m.fileSetting, m.file)
	if err != nil {
		s.failure = err
		return nil, err
	}
	if s.last == nil || s.last.secret != secret {
		s.worked, s.refusals = false, 0
	} else if c.now().Before(s.last.retry) {
		s.failure = s.last.err
		return s.last, nil
	}
	l := &login{secret: secret, done: make(chan struct{})}
	if !c.spawn(func(ctx context.Context) { c.logIn(ctx, m, l) }) {
		return nil, errClosed
	}
	s.last = l
	return l, nil
}

func (c *Client) logIn(ctx context.Context, m method, l *login) {
	start := c.now()
	r, err := c.post(ctx, "auth/"+m.mount+"/login", "", fields{m.roleField: m.role, m.secretField: l.secret})
	if err == nil && !isToken(r.Auth.Token) {
		err = errBadResponse
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	defer close(l.done)
	s := &c.session
	switch status := statusOf(err); {
	case err == nil:
		l.token = r.Auth.Token
		c.accept(r, start)
	case status == http.StatusBadRequest || status == http.StatusForbidden || status == http.StatusInternalServerError:
		err = m.refusal(status)
		s.refusals++
		l.retry = s.nextAttempt(c.now(), m.countsForLockout(status))
	}
	l.finished, l.err = true, err
	s.failure = err
}

// accept starts to use the token of a login. The caller holds c.mu.
func (c *Client) accept(r *response, issued time.Time) {
	ttl := r.Auth.TTL.duration()
	c.lease = &lease{token: r.Auth.Token}
	c.lease.grant(issued, ttl)
	if ttl > 0 && !r.Auth.Renewable {
		c.lease.final, c.lease.renewAt = true, c.lease.expires
	}
	c.session.minTimeLeft = ttl / 3
	c.session.worked, c.session.refusals = true, 0
}

// nextAttempt returns when a secret that was just refused may be sent again.
func (s *session) nextAttempt(now time.Time, countsForLockout bool) time.Time {
	// A secret ID that has worked has now expired. A new one may just not have reached every server yet.
	if countsForLockout && (s.worked || s.refusals > 1) {
		// All nodes choose the same instants. If they took turns, the role's counter would never be reset.
		return now.Add(lockoutReset + lockoutRound).Truncate(lockoutRound)
	}
	return now.Add(min(time.Duration(s.refusals)*retryInterval, maxRetryInterval))
}

// method describes a way to log in.
type method struct {
	name, mount                    string
	role, roleField, roleSetting   string
	file, secretField, fileSetting string
}

// countsForLockout reports whether a refusal brings the role closer to being locked. A role that is already locked
// gets 403, and Kubernetes roles are never locked.
func (m method) countsForLockout(status int) bool {
	return m.name == "AppRole" && status == http.StatusBadRequest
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
