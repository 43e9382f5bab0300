package admin

import (
	"context"
	"errors"

	"github.com/partstore/partstore/metadata"
)

// ErrTargetFailed reports that the test of a target failed.
var ErrTargetFailed = errors.New("the target test failed")

// TargetRequest adds or updates a target. An absent setting keeps its value, and an empty one clears it.
type TargetRequest struct {
	Name string `json:"name"`
	Type string `json:"type,omitempty"` // webhook, nats, kafka or s3; it cannot change

	URL      *string   `json:"url,omitempty"`
	Users    *[]string `json:"users,omitempty"`   // IDs
	OnFull   *string   `json:"on_full,omitempty"` // drop or block
	CA       *string   `json:"ca,omitempty"`      // PEM
	Username *string   `json:"username,omitempty"`
	Secret   *string   `json:"secret,omitempty"` // a password, a token or a secret access key

	Subject   *string `json:"subject,omitempty"`
	JetStream *bool   `json:"jetstream,omitempty"`

	Topic *string `json:"topic,omitempty"`
	SASL  *string `json:"sasl,omitempty"`

	Bucket      *string `json:"bucket,omitempty"`
	Region      *string `json:"region,omitempty"`
	AccessKeyID *string `json:"access_key_id,omitempty"`
	Bandwidth   *int64  `json:"bandwidth,omitempty"` // bytes per second

	VirtualHost  *bool   `json:"virtual_host,omitempty"` // address the bucket as BUCKET.HOST
	SessionToken *string `json:"session_token,omitempty"`
}

// Target describes a target, without its credentials.
type Target struct {
	Name   string   `json:"name"`
	Type   string   `json:"type"`
	URL    string   `json:"url"` // without user, password and query, and without the path of a webhook
	ARN    string   `json:"arn"` // for bucket settings
	Users  []string `json:"users"`
	UsedBy []string `json:"used_by"` // buckets
	OnFull string   `json:"on_full,omitempty"`
	CA     string   `json:"ca,omitempty"`

	HasCredentials bool `json:"has_credentials"`
	// Stale credentials are not encrypted with the first key-encryption key of the responding node.
	Stale bool `json:"stale"`

	Subject   string `json:"subject,omitempty"`
	JetStream bool   `json:"jetstream,omitempty"`

	Topic string `json:"topic,omitempty"`
	SASL  string `json:"sasl,omitempty"`

	Bucket      string `json:"bucket,omitempty"`
	Region      string `json:"region,omitempty"`
	AccessKeyID string `json:"access_key_id,omitempty"`
	Bandwidth   int64  `json:"bandwidth,omitempty"`

	VirtualHost     bool `json:"virtual_host,omitempty"`
	HasSessionToken bool `json:"has_session_token,omitempty"`
}

// TargetList is the response to "target list".
type TargetList struct {
	Targets []Target `json:"targets"`
}

// TargetTest is the response to a successful "target test".
type TargetTest struct {
	Name    string  `json:"name"`
	Type    string  `json:"type"`
	Node    NodeRef `json:"node"` // that contacted the target
	Seconds float64 `json:"seconds"`
}

// The routes of targets.
var (
	ListTargets  = shows[None, TargetList]("GET /v1/targets").loads(metadata.AllItems | metadata.AllFeeds)
	AddTarget    = changes[TargetRequest, Target]("POST /v1/targets", metadata.EventSettings, "add target")
	UpdateTarget = changes[TargetRequest, Target]("POST /v1/target", metadata.EventSettings, "update target")
	TestTarget   = changes[string, TargetTest]("POST /v1/target/test", NoEvent, "test target", "name").parameter("name,required")
	RemoveTarget = changes[RemovalQuery, Target]("DELETE /v1/target", metadata.EventSettings, "remove target", "name", "force")
)

// RemovalQuery names a target to remove.
type RemovalQuery struct {
	Name  string `query:"name,required"`
	Force bool   `query:"force,omitzero,orempty"`
}

// Targets lists the targets.
func (c *Client) Targets(ctx context.Context) (TargetList, error) {
	return ListTargets.Call(ctx, c, None{})
}

// AddTarget creates a target.
func (c *Client) AddTarget(ctx context.Context, request TargetRequest) (Target, error) {
	return AddTarget.Call(ctx, c, request)
}

// UpdateTarget changes the settings of a target that the request has.
func (c *Client) UpdateTarget(ctx context.Context, request TargetRequest) (Target, error) {
	return UpdateTarget.Call(ctx, c, request)
}

// TestTarget has the node contact a target. The error has the code target_failed if that fails.
func (c *Client) TestTarget(ctx context.Context, name string) (TargetTest, error) {
	return TestTarget.Call(ctx, c, name)
}

// RemoveTarget removes a target and returns it. Without force, no bucket may use it.
func (c *Client) RemoveTarget(ctx context.Context, name string, force bool) (Target, error) {
	return RemoveTarget.Call(ctx, c, RemovalQuery{name, force})
}
