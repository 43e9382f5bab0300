package manifest

import (
	"maps"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/units"
)

// Notification is a rule that sends the events of a bucket to a target.
type Notification struct {
	ID, Target     string
	Events         []string // as the S3 API names them
	Prefix, Suffix string
	AWSFormat      bool // otherwise the messages have MinIO's format
}

// Replication is a rule that copies the objects of a bucket to a target.
type Replication struct {
	ID, Target   string
	Prefix       string
	Tags         map[string]string
	StorageClass string

	DeleteMarkers, Deletes, Existing *bool
}

// rules returns a function that reads a list of rules, a single rule, or none.
func rules[T any](read func(value) T) func(value) []T {
	return func(v value) (list []T) {
		if isNone(v.node.Value) {
			return nil
		}
		for _, e := range v.elements() {
			if e.node.Kind != yaml.ScalarNode || e.text() != "" {
				list = append(list, read(e))
			}
		}
		return list
	}
}

func (v value) cors() []byte { return v.s3Rules("CORSConfiguration", "CORSRule", readCORSRule) }

func readCORSRule(v value) element {
	rule, texts := element{}, func(v value) []any { return repeated(*v.list()) }
	v.require(v.read(fields{
		"id":             child(rule, "ID", value.text),
		"origins":        child(rule, "AllowedOrigin", texts),
		"methods":        child(rule, "AllowedMethod", value.methods),
		"headers":        child(rule, "AllowedHeader", texts),
		"expose_headers": child(rule, "ExposeHeader", texts),
		"max_age":        child(rule, "MaxAgeSeconds", value.seconds),
	}), "origins", "methods")
	return rule
}

func (v value) methods() (all []any) {
	for _, method := range *v.list() {
		all = append(all, strings.ToUpper(method))
	}
	return all
}

func (v value) origins() *[]string {
	origins := *v.list()
	for i, origin := range origins {
		origins[i] = units.NormalOrigin(origin)
	}
	slices.Sort(origins)
	return new(slices.Compact(origins))
}

// seconds reads a duration. A bare number counts seconds, as in the S3 API.
func (v value) seconds() int64 {
	if n, err := units.ParseInt[int32](v.node.Value); err == nil && n >= 0 {
		return int64(n)
	}
	d := v.duration()
	if d%time.Second != 0 {
		v.fail("expected whole seconds")
	}
	return int64(d / time.Second)
}

func (v value) lifecycle() []byte {
	return v.s3Rules("LifecycleConfiguration", "Rule", readLifecycleRule)
}

func readLifecycleRule(v value) element {
	rule, filter, enabled := element{"Status": "Enabled"}, element{}, true
	var tags map[string]string
	v.exclude(v.read(fields{
		"id":           child(rule, "ID", value.text),
		"enabled":      into(&enabled, value.boolean),
		"prefix":       child(filter, "Prefix", value.keyPrefix),
		"tags":         into(&tags, value.tags),
		"larger_than":  child(filter, "ObjectSizeGreaterThan", value.size),
		"smaller_than": child(filter, "ObjectSizeLessThan", value.size),

		"expire":                child(rule, "Expiration/Days", value.days),
		"expire_delete_markers": child(rule, "Expiration/ExpiredObjectDeleteMarker", value.boolean),
		"expire_noncurrent":     child(rule, "NoncurrentVersionExpiration/NoncurrentDays", value.days),
		"keep_noncurrent":       child(rule, "NoncurrentVersionExpiration/NewerNoncurrentVersions", value.positive),
		"abort_uploads":         child(rule, "AbortIncompleteMultipartUpload/DaysAfterInitiation", value.days),
	}), "expire", "expire_delete_markers")
	if !enabled {
		rule["Status"] = "Disabled"
	}
	if rule["Filter"] = filter; len(filter)+len(tags) > 1 {
		rule["Filter"] = element{"And": filter}
	}
	var list []any
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		list = append(list, element{"Key": key, "Value": tags[key]})
	}
	filter["Tag"] = list
	return rule
}

// keyPrefix refuses the forms that look like a prefix, but would match nothing.
func (v value) keyPrefix() string {
	text := v.text()
	if strings.HasPrefix(text, "/") || strings.HasSuffix(text, "*") {
		v.fail("write the start of a key, such as logs/, without a leading slash or a wildcard")
	}
	return text
}

// tags refuses an empty set, which would make a rule select every object.
func (v value) tags() map[string]string {
	tags := map[string]string{}
	if v.node.Kind != yaml.MappingNode || len(v.node.Content) == 0 {
		v.fail("expected at least one tag, such as {class: temporary}")
		return nil
	}
	v.members(func(key string, member value) { tags[key] = *member.optionalText() })
	return tags
}

func (v value) size() int64 {
	text := v.text()
	n, err := units.ParseSIBytes(text)
	if err != nil && text != "" {
		v.fail("expected a size, such as 10MiB or 10MB")
	}
	return n
}

// shortEvents has the names that mc uses.
var shortEvents = map[string]string{"put": "s3:ObjectCreated:*", "delete": "s3:ObjectRemoved:*"}

func readNotification(v value) Notification {
	n := Notification{Events: []string{shortEvents["put"], shortEvents["delete"]}}
	if v.node.Kind == yaml.ScalarNode {
		n.Target = v.targetName()
		return n
	}
	v.require(v.read(fields{
		"id":     into(&n.ID, value.text),
		"target": into(&n.Target, value.targetName),
		"events": into(&n.Events, value.events),
		"prefix": into(&n.Prefix, value.keyPrefix),
		"suffix": into(&n.Suffix, value.text),
		"format": into(&n.AWSFormat, value.awsFormat),
	}), "target")
	if n.AWSFormat && strings.HasPrefix(n.Suffix, "*") {
		v.fail("write the suffix without a wildcard, such as .jpg")
	}
	return n
}

func (v value) events() (names []string) {
	for _, name := range *v.list() {
		if long, ok := shortEvents[strings.ToLower(name)]; ok {
			name = long
		} else if name != "" && !strings.HasPrefix(name, "s3:") {
			v.fail("expected put, delete or an S3 event name, such as s3:ObjectCreated:Copy")
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (v value) awsFormat() bool {
	format := strings.ToLower(v.text())
	if format != "" && format != "aws" && format != "minio" {
		v.fail("expected minio or aws")
	}
	return format == "aws"
}

func readReplication(v value) (r Replication) {
	if v.node.Kind == yaml.ScalarNode {
		return Replication{Target: v.targetName()}
	}
	v.require(v.read(fields{
		"id":             into(&r.ID, value.text),
		"target":         into(&r.Target, value.targetName),
		"prefix":         into(&r.Prefix, value.keyPrefix),
		"tags":           into(&r.Tags, value.tags),
		"storage_class":  into(&r.StorageClass, value.text),
		"delete_markers": optional(&r.DeleteMarkers, value.boolean),
		"deletes":        optional(&r.Deletes, value.boolean),
		"existing":       optional(&r.Existing, value.boolean),
	}), "target")
	return r
}

func (v value) targetName() string {
	name := v.text()
	if name != "" && (!printableName.MatchString(name) || v.node.Tag == "!!bool") {
		v.fail("expected the name of a target; declare its URL under targets, or write none to remove the rules")
	}
	return name
}
