package qingstor

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// call is one request on its way through the checks. Operations are its
// methods; by the time one runs, every field is filled in.
type call struct {
	*handler
	w    *front.Answer
	r    *http.Request
	id   string // request ID
	body *front.Body

	addr   address
	query  query
	route  *route
	caller *iam.Credential            // nil: anonymous
	bucket metadata.BucketPermissions // zero for service operations and bucket creation

	alone      bool // ignore permissions that are granted to all users
	authorizer *object.Judge
	operation  *api.Operation // once a policy condition has asked
}

// Run implements api.Call.
func (c *call) Run(ctx context.Context) error { return c.Objects.Doubt(c.run(ctx)) }

// run performs the checks in order, and then the operation.
func (c *call) run(ctx context.Context) error {
	err := api.InOrder(ctx, c.parse, c.authenticate, c.findBucket)
	if err := cmp.Or(err, c.allowOrigin(ctx, err)); err != nil {
		return err
	}
	if c.preflight() {
		return c.route.serve(c, ctx)
	}
	if c.redirectProbe() {
		return nil
	}
	if ctx = c.share(ctx); !api.Reads(c.r) || c.route.op == "process_image" { // which may save its result
		ctx = api.GuardWrites(ctx, c.authorizer, c.reauthorize)
	}
	defer c.body.Release()
	if err := api.InOrder(ctx, c.checkHost, c.authorise, c.validate, c.checkClock); err != nil {
		return err
	}
	response := api.Response{Action: c.route.action, Bucket: c.bucket.Name, Setting: metadata.Setting(c.route.params)}
	if err := response.Reserve(ctx, c.r, c.Registry, c.body, c.Memory); err != nil {
		return err
	}
	return c.route.serve(c, ctx)
}

// checkHost refuses to write to a bucket that the client probably does not mean.
func (c *call) checkHost(context.Context) error {
	host := front.NormalHost(c.r.Host)
	isZone := strings.HasPrefix(host, strings.ToLower(c.Zone)+".") // as below a base domain, that label is never a bucket
	if api.Reads(c.r) || c.addr.virtualHost || isZone || c.bases.For(host).Cover(host) {
		return nil
	}
	return c.Objects.CheckStrayHost(c.caller, host, c.addr.bucket)
}

// checkClock refuses a write that could get a wrong date.
func (c *call) checkClock(context.Context) error {
	if !api.Reads(c.r) && c.ClockUsable != nil && c.ClockUsable() != nil {
		return errOwnClock
	}
	return nil
}

// share tells the node's shared resources, its KMS keys and the change feed whose request this is.
func (c *call) share(ctx context.Context) context.Context {
	who := c.subject()
	ctx = kms.WithUser(api.WithOrigin(ctx, c.route.action, &who, c.id), who.Grantee())
	return c.body.Share(ctx, shares.Client{User: who.User, Address: who.From}, c.Memory, c.Logger)
}

// parse reads the request line and finds the route.
func (c *call) parse(ctx context.Context) (err error) {
	path, rawQuery := front.SplitTarget(c.r.RequestURI)
	host := front.NormalHost(c.r.Host)
	bound, err := c.Objects.BoundBucket(ctx, host, c.bases)
	if err != nil {
		return err
	}
	if c.addr, err = locate(host, path, c.bases, c.Zone, bound); err != nil {
		return err
	}
	if err := checkRepeats(c.r.Header); err != nil {
		return err
	}
	if c.preflight() {
		rawQuery = "" // it belongs to the request that follows
	}
	if c.query, err = parseQuery(rawQuery); err != nil {
		return err
	}
	if c.route, err = dispatch(c.r.Method, c.addr.level, c.query, c.r.Header); err != nil {
		return err
	}
	return c.checkSources()
}

// findBucket looks up the bucket. For an authenticated caller, a missing bucket is reported before other errors.
func (c *call) findBucket(ctx context.Context) (err error) {
	if c.addr.level == serviceLevel || c.route.action == policy.CreateBucket || c.preflight() {
		return nil
	}
	c.bucket, err = c.Objects.BucketPermissions(ctx, c.addr.bucket)
	return err
}

// target is the object that the request's address names.
func (c *call) target() object.Target {
	return object.Target{Bucket: c.bucket.Name, Key: c.addr.key, VersionID: c.version(), Judge: c.authorizer}
}

// validate runs the checks that all operations share.
func (c *call) validate(context.Context) error {
	if c.addr.level == objectLevel {
		if err := checkKey(c.addr.key); err != nil {
			return err
		}
	}
	return cmp.Or(c.checkVersion(), c.checkKeyUse(), c.checkWriteConditions(c.r.Header))
}

// Describe implements api.Call.
func (c *call) Describe(a *api.Access) {
	a.Dialect, a.Bucket, a.Key = "qingstor", c.addr.bucket, c.addr.key
	a.VersionID, a.Upload, a.Part = string(c.version()), c.query.get("upload_id"), c.query.get("part_number")
	a.SetClient(c.r, c.caller, c.TrustedProxies)
	a.SetDecision(c.authorizer)
	a.Sets = c.route != nil && c.route.sets()
}

// Op implements api.Call.
func (c *call) Op() string {
	if c.route == nil {
		return "unknown"
	}
	return c.route.op
}

// checkRepeats refuses a second copy of a header that decides who is asking or
// for what: two readers might pick different ones.
func checkRepeats(h http.Header) error {
	for _, name := range []string{
		"Authorization", "Date", "X-Qs-Date", "Content-Md5", "Content-Type", "Range",
		copySource, copySource + "-If-Match", copySource + "-If-None-Match", moveSource, fetchSource,
	} {
		if len(h[name]) > 1 {
			return object.Refuse(object.ErrInvalid, "The header %s is given more than once", strings.ToLower(name))
		}
	}
	return nil
}
