package s3

import (
	"cmp"
	"context"
	"encoding/xml"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/replicate"
)

const bucketARNPrefix = "arn:aws:s3:::"

type replicationDocument struct {
	XMLName xml.Name `xml:"ReplicationConfiguration"`
	Space   string   `xml:"xmlns,attr,omitempty"`
	Role    string
	Rules   []replicationRule `xml:"Rule"`
}

type replicationRule struct {
	ID          string
	Priority    *int
	Prefix      *string // the old form of a filter
	Filter      *replicationFilter
	Status      replicate.Switch
	Criteria    *sourceCriteria `xml:"SourceSelectionCriteria"`
	Existing    *statusElement  `xml:"ExistingObjectReplication"`
	Destination *replicationDestination
	Markers     *statusElement `xml:"DeleteMarkerReplication"`
	Deletes     *statusElement `xml:"DeleteReplication"` // a MinIO extension
}

type replicationFilter struct {
	Prefix *string
	Tag    *tag
	And    *replicationAnd
}

type replicationAnd struct {
	Prefix string `xml:",omitempty"`
	Tags   []tag  `xml:"Tag"`
}

type sourceCriteria struct {
	KMSObjects           *statusElement `xml:"SseKmsEncryptedObjects"`
	ReplicaModifications *statusElement
}

type replicationDestination struct {
	Bucket       string
	StorageClass string `xml:",omitempty"`
	Metrics      *timedStatus
	TimeControl  *timedStatus       `xml:"ReplicationTime"`
	Encryption   *replicaEncryption `xml:"EncryptionConfiguration"`

	// These are refused.
	Account     string                  `xml:",omitempty"`
	Translation *struct{ Owner string } `xml:"AccessControlTranslation"`
}

type replicaEncryption struct{ ReplicaKmsKeyID string }

type statusElement struct{ Status replicate.Switch }

type timedStatus struct {
	statusElement
	Time, EventThreshold *struct{ Minutes int }
}

func (c *call) putReplication(ctx context.Context) error {
	var d replicationDocument
	if err := c.readXML(&d); err != nil {
		return err
	}
	if len(d.Rules) == 0 {
		return object.Refuse(errMalformedXML, "A replication configuration must have at least one Rule")
	}
	config := replicate.Config{Role: d.Role}
	for _, r := range d.Rules {
		rule, err := r.read()
		if err != nil {
			return err
		}
		config.Rules = append(config.Rules, rule)
	}
	by := replicate.Caller{Subject: c.subject(), Judge: c.authorizer, Bucket: c.bucket}
	return api.Empty(c.w, http.StatusOK, c.Replication.Put(ctx, by, config))
}

// read converts a rule. minio-go sends every element, also those that it leaves empty.
func (r replicationRule) read() (replicate.Rule, error) {
	to, criteria := orZero(r.Destination), orZero(r.Criteria)
	rule := replicate.Rule{
		ID: r.ID, Status: r.Status, Priority: r.Priority, StorageClass: to.StorageClass, KMSKeyID: orZero(to.Encryption).ReplicaKmsKeyID,
		Markers: orZero(r.Markers).Status, Deletes: orZero(r.Deletes).Status, Existing: orZero(r.Existing).Status,
		Shown: replicate.Shown{
			ReplicaModifications: orZero(criteria.ReplicaModifications).Status, KMSObjects: orZero(criteria.KMSObjects).Status,
			Metrics: orZero(to.Metrics).Status, TimeControl: orZero(to.TimeControl).Status,
		},
	}
	if r.Status == "" || to.Bucket == "" {
		return rule, object.Refuse(errMalformedXML, "A replication rule must have a Status and a Destination with a Bucket")
	}
	for _, s := range []replicate.Switch{r.Status, rule.Markers, rule.Deletes, rule.Existing, rule.ReplicaModifications, rule.KMSObjects, rule.Metrics, rule.TimeControl} {
		if s != "" && s != replicate.Enabled && s != replicate.Disabled {
			return rule, object.Refuse(errMalformedXML, "A Status must be Enabled or Disabled, not %.32q", s)
		}
	}
	switch {
	case rule.TimeControl.On() || rule.Metrics.On() && to.Metrics.EventThreshold != nil:
		return rule, object.Refuse(signature.NotImplemented, "Replication Time Control is not supported. Remove ReplicationTime and EventThreshold.")
	case to.Account != "" || orZero(to.Translation).Owner != "":
		return rule, object.Refuse(signature.NotImplemented, "Account and AccessControlTranslation are not supported. Copies are written with the target's access key.")
	}
	return rule, cmp.Or(r.readFilter(&rule), readDestinationARN(to.Bucket, &rule))
}

func (r replicationRule) readFilter(rule *replicate.Rule) error {
	f := orZero(r.Filter)
	and := orZero(f.And)
	var tags []tag
	given := 0
	for _, is := range []bool{orZero(r.Prefix) != "", orZero(f.Prefix) != "", orZero(f.Tag) != tag{}, and.Prefix != "" || len(and.Tags) > 0} {
		if is {
			given++
		}
	}
	switch {
	case given > 1:
		return object.Refuse(errMalformedXML, "A replication rule can have only one of Prefix, Filter/Prefix, Filter/Tag and Filter/And")
	case and.Prefix != "" || len(and.Tags) > 0:
		rule.Form, rule.Prefix, tags = replicate.FormAnd, and.Prefix, and.Tags
	case orZero(f.Tag) != tag{}:
		rule.Form, tags = replicate.FormTag, []tag{*f.Tag}
	case orZero(r.Prefix) != "" || r.Prefix != nil && r.Filter == nil:
		rule.Form, rule.Prefix = replicate.FormLegacy, *r.Prefix
	case f.Prefix != nil:
		rule.Form, rule.Prefix = replicate.FormPrefix, *f.Prefix
	case r.Filter != nil:
		rule.Form = replicate.FormEmpty
	default:
		rule.Form = replicate.FormNone
	}
	var err error
	rule.Tags, err = keptTags(tags)
	return err
}

// readDestinationARN reads arn:aws:s3:::TARGET or arn:minio:replication:REGION:TARGET:BUCKET.
func readDestinationARN(arn string, rule *replicate.Rule) error {
	if name, ok := strings.CutPrefix(arn, bucketARNPrefix); ok {
		rule.Target = name
		return nil
	}
	f := strings.Split(arn, ":")
	if len(f) != 6 || !strings.HasPrefix(arn, "arn:minio:replication:") || len(f[3]) > 64 {
		return object.Refuse(signature.InvalidRequest, "The destination must be arn:aws:s3:::TARGET or arn:minio:replication::TARGET:BUCKET, not %.100q", arn)
	}
	rule.ARN, rule.Target, rule.Bucket = arn, f[4], f[5]
	return nil
}

// deleteReplication responds with 204, as AWS does. minio-go reports every status but 200 as a failure.
func (c *call) deleteReplication(ctx context.Context) error {
	status := http.StatusNoContent
	if strings.Contains(c.r.UserAgent(), "minio-go/") {
		status = http.StatusOK
	}
	return api.Empty(c.w, status, c.Objects.PutSetting(ctx, object.Setting{Bucket: c.bucket.Name, Name: metadata.SettingReplication}))
}

// getReplication shows the active rules, whichever API set them.
func (c *call) getReplication(ctx context.Context) error {
	document, err := c.Registry.Setting(ctx, c.bucket.Name, metadata.SettingReplication)
	if err != nil {
		return err
	}
	config, active, err := replicate.Decode(document)
	if !active {
		return cmp.Or[error](err, unset["replication"])
	}
	d := replicationDocument{Space: namespace, Role: config.Role}
	for _, r := range config.Rules {
		d.Rules = append(d.Rules, replicationRuleOf(r.Effective()))
	}
	return c.xml(d)
}

func replicationRuleOf(r replicate.Rule) replicationRule {
	to := &replicationDestination{Bucket: cmp.Or(r.ARN, bucketARNPrefix+r.Target), StorageClass: strings.ToUpper(r.StorageClass)}
	rule := replicationRule{
		ID: r.ID, Priority: r.Priority, Status: statusOf(r.Status).Status, Destination: to,
		Markers: statusOf(r.Markers), Deletes: statusOf(r.Deletes), Existing: statusOf(r.Existing),
	}
	if criteria := (sourceCriteria{statusOf(r.KMSObjects), statusOf(r.ReplicaModifications)}); criteria != (sourceCriteria{}) {
		rule.Criteria = &criteria
	}
	if r.KMSKeyID != "" {
		to.Encryption = &replicaEncryption{r.KMSKeyID}
	}
	if r.Metrics != "" {
		to.Metrics = &timedStatus{statusElement: *statusOf(r.Metrics)}
	}
	if r.TimeControl != "" {
		to.TimeControl = &timedStatus{statusElement: *statusOf(r.TimeControl)}
	}
	var tags []tag
	for _, key := range slices.Sorted(maps.Keys(r.Tags)) {
		tags = append(tags, tag{key, r.Tags[key]})
	}
	switch r.Form {
	case replicate.FormPrefix, replicate.FormQingStor:
		rule.Filter = &replicationFilter{Prefix: &r.Prefix}
	case replicate.FormTag:
		rule.Filter = &replicationFilter{Tag: &tags[0]}
	case replicate.FormAnd:
		rule.Filter = &replicationFilter{And: &replicationAnd{r.Prefix, tags}}
	case replicate.FormEmpty:
		rule.Filter = &replicationFilter{}
	case replicate.FormLegacy:
		rule.Prefix = &r.Prefix
	}
	return rule
}

// statusOf returns a switch as S3 spells it, or nil if it was not given.
func statusOf(s replicate.Switch) *statusElement {
	switch {
	case s.On():
		return &statusElement{replicate.Enabled}
	case s.Off():
		return &statusElement{replicate.Disabled}
	}
	return nil
}

// tellReplication sets x-amz-replication-status if the object is replicated or is a copy.
func (c *call) tellReplication(o metadata.Object) {
	switch status, err := c.ReplicationProgress.Status(c.bucket.Bucket, o); {
	case err != nil: // the request itself has succeeded, so only the header is left out
		c.Logger.WarnContext(c.r.Context(), "cannot determine the replication status of an object", "bucket", c.bucket.Name, "err", err)
	case status != "":
		c.w.Header().Set("X-Amz-Replication-Status", string(status))
	}
}
