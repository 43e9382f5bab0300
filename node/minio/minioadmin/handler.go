// Package minioadmin serves the routes of MinIO's admin API that set-up scripts use, on the S3 port.
// It stores nothing of its own: it maps requests to users, groups, policies, keys and quotas.
//
// A MinIO user is a restricted user with an access key of the same name, whose secret is the user's
// password. Its other keys are its service accounts. Package minioiam imports users in the same form.
//
// A request is authenticated and authorized before its body is read or decrypted.
package minioadmin

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/minio/miniocrypt"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/sts"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
)

// The limits are listed in docs/reference/minio-admin.md.
const (
	maxBody     = 128 << 10
	maxTurnWait = 30 * time.Second
)

// Config configures the handler. All fields but TrustedProxies are required.
type Config struct {
	IAM      *iam.Service
	Sessions *sts.Service
	Registry *metadata.Raft
	SetQuota func(context.Context, admin.QuotaChange) (admin.QuotaStatus, error)
	Look     func(context.Context) admin.Look
	Record   func(ctx context.Context, kind, reason string) // records a cluster event

	Region         string
	Started        time.Time // when the node started
	TrustedProxies front.Proxies
	Memory         *shares.Pool
	Now            func() time.Time  // the clock for signatures
	Observer       func(*api.Access) // is called at the end of each request
	Logger         *slog.Logger
}

type handler struct {
	Config
	verifier signature.Verifier
	routes   map[string]route
	turn     chan struct{} // held by the one request that may run Argon2id
}

// NewHandler returns the handler for paths of the form /minio/admin/VERSION/ROUTE.
func NewHandler(cfg Config) http.Handler {
	return &handler{
		Config: cfg, routes: routes(), turn: make(chan struct{}, 1),
		verifier: signature.Verifier{Now: cfg.Now, RefuseVersion2: true, AllowSessionToken: true},
	}
}

// Successor is NewHandler for a change of the settings. The result shares the limit on Argon2id with previous, which may be nil.
func Successor(previous http.Handler, cfg Config) http.Handler {
	next := NewHandler(cfg).(*handler)
	if old, ok := previous.(*handler); ok {
		next.turn = old.turn
	}
	return next
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := &call{handler: h, w: front.NewAnswer(w, r), r: r, id: rand.Text(), reader: front.NewBody(r, math.MaxInt64)}
	x := api.Exchange{ID: c.id, Request: r, Answer: c.w, Body: c.reader, Observer: h.Observer, Logger: h.Logger}
	x.Serve(c)
}

// call is one request.
type call struct {
	*handler
	w      *front.Answer
	r      *http.Request
	id     string
	reader *front.Body

	route   route
	query   url.Values
	caller  *iam.Credential // nil until the signature is verified
	actions policy.AdminActions
	body    []byte // decrypted
	details string // for the audit record
	release func() // returns the memory for the route's tables; may be nil
}

// Run implements api.Call.
func (c *call) Run(ctx context.Context) (err error) {
	path, rawQuery := front.SplitTarget(c.r.RequestURI)
	_, name, _ := strings.Cut(strings.TrimPrefix(path, "/minio/admin/"), "/")
	if c.route = c.routes[c.r.Method+" "+name]; c.route.serve == nil {
		return refuse(notImplemented, "%s %.100q of the MinIO admin API is not supported. Use partctl instead; docs/reference/minio-admin.md lists what is supported.", c.r.Method, name)
	}
	if c.query, err = url.ParseQuery(rawQuery); err != nil {
		return refuse(invalidArgument, "The query string is malformed.")
	}
	if err := c.authenticate(ctx); err != nil {
		return err
	}
	ctx = c.reader.Share(ctx, shares.Client{User: c.caller.Owner, Address: c.address()}, c.Memory, c.Logger)
	defer c.reader.Release()
	response, err := c.perform(ctx)
	if c.release != nil {
		defer c.release()
	}
	if err != nil {
		return err
	}
	if c.route.noContent {
		c.w.WriteHeader(http.StatusNoContent)
		return nil
	}
	contentType := "application/json"
	if c.route.encrypted&responseBody != 0 {
		contentType = "application/octet-stream"
	}
	c.write(http.StatusOK, contentType, response)
	return nil
}

// perform authorizes and runs the request, and returns the body of the response.
func (c *call) perform(ctx context.Context) (response []byte, err error) {
	done := false
	defer func() { c.audit(ctx, done, err) }()
	if err := c.authorize(ctx); err != nil {
		return nil, err
	}
	if err := c.checkParameters(); err != nil {
		return nil, err
	}
	if err := c.readBody(); err != nil {
		return nil, err
	}
	if c.release, err = c.Memory.ReserveBulk(ctx, c.Registry.TableMemory(c.route.loads)); err != nil {
		return nil, err
	}
	if c.route.encrypted != 0 { // one turn for both bodies, so that a change is never followed by a 503
		release, err := c.takeTurn(ctx)
		if err != nil {
			return nil, err
		}
		defer release()
	}
	if c.route.encrypted&requestBody != 0 {
		if c.body, err = miniocrypt.Decrypt(c.caller.Secret, c.body); err != nil {
			return nil, refuse(badJSON, "Cannot decrypt the request body: %v.", err)
		}
	}
	result, err := c.route.serve(c, ctx)
	if err != nil {
		return nil, err
	}
	done = true
	switch result := result.(type) {
	case nil:
	case json.RawMessage:
		response = result
	default:
		response, err = json.Marshal(result)
	}
	if err == nil && c.route.encrypted&responseBody != 0 {
		return miniocrypt.Encrypt(c.caller.Secret, response)
	}
	return response, err
}

// checkParameters refuses an unknown parameter of a change, and names that of a read in a header.
func (c *call) checkParameters() error {
	known := strings.Fields(c.route.parameters)
	for name, values := range c.query {
		switch {
		case slices.Contains(known, name+"..."):
		case slices.Contains(known, name):
			if len(values) > 1 {
				return refuse(invalidArgument, "The query parameter %s appears more than once.", name)
			}
		case c.r.Method == http.MethodGet:
			c.w.Header().Add("Warning", fmt.Sprintf(`299 - "ignored query parameter: %.100s"`, url.QueryEscape(name)))
		default:
			return refuse(invalidArgument, "Unknown query parameter %.100q.", name)
		}
	}
	return nil
}

// readBody reads the body and compares it with the hash that the signature covers.
func (c *call) readBody() (err error) {
	if c.body, err = c.reader.All(maxBody); err != nil {
		return err
	}
	if sum := sha256.Sum256(c.body); c.r.Header.Get(contentHeader) != hex.EncodeToString(sum[:]) {
		return refuse(wrongHash, "%s must be the SHA-256 of the request body.", contentHeader)
	}
	return nil
}

// takeTurn waits until the request may run Argon2id. It takes at most half of the memory budget,
// because it would wait forever for a budget that request bodies are using too.
func (c *call) takeTurn(ctx context.Context) (release func(), err error) {
	select {
	case c.turn <- struct{}{}:
	case <-time.After(maxTurnWait):
		return nil, shares.ErrBusy
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	lease := c.Memory.LeaseFor(shares.WithoutLine(ctx), shares.Reading)
	release = func() { lease.Release(); <-c.turn }
	if err := lease.Queue(ctx, min(miniocrypt.Memory, c.Memory.Total()/2)); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// decode parses the JSON body. It refuses unknown fields, because they might limit what is granted.
// The error quotes no value, because that may be a secret.
func (c *call) decode(into any) error {
	err := strictjson.Unmarshal(c.body, into)
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(strictjson.Ambiguity)):
		return refuse(badJSON, "The request body is not supported: %v.", err)
	case err != nil && strings.Contains(err.Error(), "unknown field"):
		return refuse(badJSON, "The request body is not supported: %.200s.", err)
	}
	return refuse(badJSON, "The request body is not the JSON document that this route takes.")
}

func (c *call) write(status int, contentType string, body []byte) {
	h := c.w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Content-Length", strconv.Itoa(len(body)))
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Amz-Request-Id", c.id)
	c.w.WriteHeader(status)
	_, _ = c.w.Write(body) // fails only if the client has left
}

// note adds name=value to the audit record of a successful request. Never pass it a secret.
func (c *call) note(name, value string) {
	if value != "" {
		c.details += fmt.Sprintf(" %s=%.200q", name, value)
	}
}

// audit logs who asked for a change, and records an event if it was made. A refusal has no details,
// because they may be a secret in the wrong place.
func (c *call) audit(ctx context.Context, done bool, err error) {
	if c.route.event == "" {
		return
	}
	actor := fmt.Sprintf("MinIO admin API, user %q, key %q, from %s", c.caller.Owner, c.caller.ID, c.address())
	if !done {
		c.Logger.InfoContext(ctx, admin.AuditMessage, "actor", actor, "what", c.route.what, "result", refusalOf(err).code.name, "request_id", c.id)
		return
	}
	what := c.route.what + c.details
	c.Logger.InfoContext(ctx, admin.AuditMessage, "actor", actor, "what", what, "result", "done", "request_id", c.id)
	c.Record(ctx, c.route.event, fmt.Sprintf("%s (%s)", what, actor))
}

// Op implements api.Call.
func (c *call) Op() string { return "MinIOAdmin" }

// Refuse implements api.Call.
func (c *call) Refuse(err error) api.Refusal {
	r := refusalOf(err)
	return api.Refusal{Status: r.code.status, Code: r.code.name, Answer: func() {
		body, _ := json.Marshal(map[string]string{"Code": r.code.name, "Message": r.message, "RequestId": c.id}) // only strings
		c.write(r.code.status, "application/json", body)
	}}
}

// Describe implements api.Call.
func (c *call) Describe(a *api.Access) {
	a.Dialect = "s3"
	a.SetClient(c.r, c.caller, c.TrustedProxies)
}
