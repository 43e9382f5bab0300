package s3

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/replicate"
)

// call is one request on its way through the checks. Operations are its
// methods; by the time one runs, every field is filled in.
type call struct {
	*handler
	w    *front.Answer
	r    *http.Request // with the headers that its URL carries as parameters
	id   string        // request ID
	body *body

	sent   *http.Request // as it arrived
	signed *http.Request // as the verifier reads it

	console *consoleCaller // nil unless the console makes the request

	addr       address
	query      query
	route      *route
	caller     *iam.Credential            // nil: anonymous
	bucket     metadata.BucketPermissions // zero for service operations and bucket creation
	authorizer *object.Judge

	signing   signing        // how the caller signed
	operation *api.Operation // once a policy condition has asked

	tags    metadata.Tags // that the body has, once they are read
	badTags error         // what is wrong with them

	acl       *sentACL // of PutBucketAcl or PutObjectAcl, once it is read
	publishes bool     // the object that is written gets the ACL public-read

	streams   bool // the response is an event stream, and has begun
	keptAlive bool // the response has begun before its result is known

	lock *sentLock // of PutObjectRetention or PutObjectLegalHold, once it is read
}

// Run implements api.Call.
func (c *call) Run(ctx context.Context) error {
	return c.explainHost(ctx, c.explainAbsent(c.Objects.Doubt(c.verifyBeforeError(c.revealAbsent(c.run(ctx))))))
}

// run performs the checks in order, and then the operation.
func (c *call) run(ctx context.Context) error {
	err := api.InOrder(ctx, c.parse, c.authenticateReading, c.findBucket)
	if err := cmp.Or(err, c.allowOrigin(ctx, err)); err != nil {
		return err
	}
	if c.preflight() {
		return c.route.serve(c, ctx)
	}
	if ctx = c.share(ctx); !api.Reads(c.r) {
		ctx = api.GuardWrites(ctx, c.authorizer, c.reauthorize)
	}
	defer c.body.Release()
	err = api.InOrder(ctx, c.verifyDocument, c.checkHost, c.authorise, c.validate, c.checkUnusedChecksums, c.checkClock, c.afterDocument)
	if err != nil {
		return err
	}
	response := api.Response{Action: c.route.action, Bucket: c.bucket.Name, Setting: metadata.Setting(c.route.params)}
	if err := response.Reserve(ctx, c.r, c.Registry, c.body.Body, c.Memory); err != nil {
		return err
	}
	return c.hideKey(c.route.serve(c, ctx))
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
	if c.body.pending != nil {
		who.User = "" // not proven yet
	}
	return c.body.Share(ctx, shares.Client{User: who.User, Address: who.From}, c.Memory, c.Logger)
}

// hideKey turns "not found" into "denied" for callers who may not learn which keys exist.
func (c *call) hideKey(err error) error {
	if object.IsAbsent(err) && !c.mayKnowMissing() {
		return object.ErrDenied
	}
	return err
}

// revealAbsent returns 404 to a caller who relies on object ACLs, and who may list the bucket.
func (c *call) revealAbsent(err error) error {
	if errors.Is(err, object.ErrDeniedAbsent) && c.route.header != copySource && c.route.action != policy.MoveObject && c.mayListKey() {
		return metadata.ErrObjectNotFound
	}
	return err
}

// parse reads the request line and finds the route.
func (c *call) parse(ctx context.Context) error {
	path, _ := front.SplitTarget(c.r.RequestURI)
	bucket, err := c.hostBucket(ctx)
	if err != nil {
		return err
	}
	if c.addr, err = locate(bucket, path); err != nil {
		return err
	}
	return c.readParameters(plusIsSpace)
}

// authenticate determines the caller, who may be anonymous, and the encoding of the body.
func (c *call) authenticate(ctx context.Context) error {
	ofHost := ""
	if c.addr.virtualHost {
		ofHost = c.addr.bucket
	}
	var credential iam.Credential
	token := c.sessionToken()
	who, err := c.verifier.Verify(c.signed, ofHost, func(id string) (secret string, ok bool, err error) {
		credential, ok, err = c.credential(ctx, id, token)
		return credential.Secret, ok, err
	})
	if err != nil {
		return c.doubtClock(err)
	}
	if who.Pending != nil {
		if err := c.deferSignature(who.Pending); err != nil {
			return err
		}
	}
	if who.AccessKeyID != "" || who.Pending != nil {
		c.caller, c.signing = &credential, c.requestSigning()
	} else if token != "" {
		return errUnsignedToken
	}
	c.body.form = who.Body
	return nil
}

// doubtClock returns err, unless this node's own clock is wrong and caused it.
func (c *call) doubtClock(err error) error {
	if refusal := new(signature.Error); errors.As(err, &refusal) && refusal.Clock && c.ClockUsable != nil && c.ClockUsable() != nil {
		return errOwnClock
	}
	return err
}

// findBucket looks up the bucket. For an authenticated caller, a missing bucket is reported before other errors.
func (c *call) findBucket(ctx context.Context) (err error) {
	if c.addr.level == serviceLevel || c.route.action == policy.CreateBucket || c.preflight() {
		return nil
	}
	c.bucket, err = c.Objects.BucketPermissions(ctx, c.addr.bucket)
	if errors.Is(err, metadata.ErrBucketNotFound) && c.caller == nil {
		return object.ErrDenied
	}
	if err != nil {
		return err
	}
	c.w.Header().Set("X-Amz-Bucket-Region", c.Region)
	return nil
}

// target is the object that the request's address names.
func (c *call) target() object.Target {
	return object.Target{Bucket: c.bucket.Name, Key: c.addr.key, VersionID: c.version(), Judge: c.authorizer}
}

// validate runs the checks that all operations share.
func (c *call) validate(context.Context) error {
	if c.route.serve == nil {
		return signature.NotImplemented
	}
	if c.addr.level == objectLevel {
		if err := checkKey(c.addr.key); err != nil {
			return err
		}
	}
	if owner := c.r.Header.Get("X-Amz-Expected-Bucket-Owner"); owner != "" && c.bucket.Owner != "" && owner != c.bucket.Owner {
		return object.ErrDenied
	}
	if err := replicate.Admit(c.bucket.Bucket, c.r.Method, c.r.Header); err != nil {
		return err
	}
	return c.checkHeaders()
}

// Describe implements api.Call.
func (c *call) Describe(a *api.Access) {
	a.Dialect, a.Bucket, a.Key = "s3", c.addr.bucket, c.addr.key
	a.VersionID, a.Upload, a.Part = string(c.version()), c.query["uploadId"], c.query["partNumber"]
	a.SetClient(c.r, c.caller, c.TrustedProxies)
	a.SetDecision(c.authorizer)
	a.Console = c.console != nil
	a.Sets = c.route != nil && c.route.sets()
	if c.streams { // it normally ends when the client leaves, and its length is no latency
		a.Status, a.Seconds = http.StatusOK, a.Answer
	}
}

// Op implements api.Call.
func (c *call) Op() string {
	if c.route == nil {
		return "unknown"
	}
	return c.route.op
}
