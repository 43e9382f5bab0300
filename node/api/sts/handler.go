package sts

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"net/http"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/oidc"
)

// Config configures the HTTP handler. All fields but TrustedProxies are required.
type Config struct {
	Service        *Service
	TrustedProxies front.Proxies
	Memory         *shares.Pool      // request bodies count against it
	Now            func() time.Time  // the clock for signatures
	Observer       func(*api.Access) // is called at the end of each request
	Logger         *slog.Logger
}

type handler struct {
	Config
	verifier signature.Verifier
}

// NewHandler returns the STS API. Use Route to serve it on the port of the S3 API.
func NewHandler(cfg Config) http.Handler {
	return &handler{Config: cfg, verifier: signature.Verifier{Now: cfg.Now}}
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := &call{handler: h, w: front.NewAnswer(w, r), r: r, id: newRequestID(), body: front.NewBody(r, math.MaxInt64)}
	x := api.Exchange{ID: c.id, Request: r, Answer: c.w, Body: c.body, Observer: h.Observer, Logger: h.Logger}
	x.Serve(c)
}

// call is one request.
type call struct {
	*handler
	w    *front.Answer
	r    *http.Request
	id   string
	body *front.Body

	action action
	caller *iam.Credential // nil until the signature is verified
	parent iam.Principal   // of the caller, unless that is a session
	issued *session
}

// Run implements api.Call.
func (c *call) Run(ctx context.Context) error {
	from := c.TrustedProxies.Source(c.r.RemoteAddr, c.r.Header["X-Forwarded-For"])
	ctx = c.body.Share(ctx, shares.Client{Address: from}, c.Memory, c.Logger)
	defer c.body.Release()
	body, err := c.body.All(maxBody)
	if err != nil {
		return err
	}
	_, rawQuery := front.SplitTarget(c.r.RequestURI)
	p, err := parseParameters(rawQuery, body)
	if err != nil {
		return err
	}
	if c.action, err = p.action(); err != nil {
		return err
	}
	if c.action != assumeRoleWithWebIdentity { // its token is the proof, and AWS also ignores a signature
		if err := c.authenticate(ctx, p, body); err != nil {
			return err
		}
	}
	r, err := p.request(c.action)
	if err != nil {
		return err
	}
	out, err := c.perform(ctx, r)
	if err != nil {
		return err
	}
	return writeResult(c.w, c.id, c.action, out)
}

// authenticate sets the caller.
func (c *call) authenticate(ctx context.Context, p parameters, body []byte) error {
	token := cmp.Or(c.r.Header.Get(signature.TokenHeader), p[signature.TokenHeader], p["x-amz-security-token"])
	var caller iam.Credential
	id, err := c.verifier.VerifySTS(c.r, body, func(id string) (secret string, ok bool, err error) {
		if token != "" {
			caller, err = c.Service.SessionCredential(ctx, id, token)
			return caller.Secret, err == nil, err
		}
		// A stale epoch would make the new session invalid from the start.
		c.parent, err = c.Service.Principals.KeyPrincipal(ctx, id, iam.Linearizable)
		if iam.Inactive(err) {
			return "", false, nil
		}
		caller = c.parent.Credential()
		return caller.Secret, err == nil, err
	})
	if untimely := new(signature.Error); errors.As(err, &untimely) && untimely.Clock {
		_, ownClock := c.Service.Principals.Now()
		return cmp.Or(ownClock, err)
	}
	if err != nil {
		return err
	}
	if id == "" {
		return refuse(missingAuthentication, "%s must be signed with Signature Version 4 for the service sts.", c.action)
	}
	c.caller = &caller
	return nil
}

func (c *call) perform(ctx context.Context, r request) (result, error) {
	if c.action == getCallerIdentity {
		return callerIdentity(c.caller), nil
	}
	if err := c.Service.canIssue(); err != nil {
		return result{}, err
	}
	var g grant
	var who oidc.WebIdentity
	var err error
	switch {
	case c.action == assumeRoleWithWebIdentity:
		g, who, err = c.Service.assumeRoleWithWebIdentity(ctx, r)
	case c.caller.Session != nil:
		err = refuse(accessDenied, "Temporary credentials cannot call AssumeRole. Sign the request with a permanent access key.")
	default:
		g, err = c.Service.assumeRole(ctx, c.parent, r)
	}
	if err != nil {
		return result{}, err
	}
	c.issued = g.session
	out := g.result()
	out.Subject, out.Audience, out.Provider = who.Subject, who.Audience, who.Provider
	return out, nil
}

func callerIdentity(caller *iam.Credential) result {
	if caller.Session != nil {
		user := sessionUser(caller.Owner, caller.Session.Name)
		return result{UserID: user.ID, Account: account, ARN: user.ARN}
	}
	return result{UserID: caller.Owner, Account: account, ARN: userARN(caller.Owner)}
}

// Op implements api.Call.
func (c *call) Op() string { return cmp.Or(string(c.action), "unknown") }

// Refuse implements api.Call.
func (c *call) Refuse(err error) api.Refusal {
	r := refusalOf(err)
	return api.Refusal{Status: r.code.status, Code: r.code.name, Answer: func() { writeError(c.w, c.id, r) }}
}

// Describe implements api.Call. A request that issued a session is logged as that session,
// so a search for its access key ID also finds where it came from.
func (c *call) Describe(a *api.Access) {
	caller := c.caller
	if c.issued != nil {
		caller = &iam.Credential{ID: c.issued.keyID, Owner: c.issued.User, Session: c.issued.origin()}
	}
	a.Dialect, a.Reads = "s3", true
	a.SetClient(c.r, caller, c.TrustedProxies)
}
