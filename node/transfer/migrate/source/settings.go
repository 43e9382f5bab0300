package source

import (
	"bytes"
	"context"
	"encoding/xml"
	"net/http"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

var lockModes = map[string]metadata.LockMode{metadata.Governance.String(): metadata.Governance, metadata.Compliance.String(): metadata.Compliance}

// Settings are the settings of a bucket that a migration copies.
type Settings struct {
	Versioning       metadata.VersioningState
	ObjectLock       bool
	DefaultRetention metadata.DefaultRetention
}

// Settings fails if the credentials may not read them, since a guess could lose versions or locks.
func (b Bucket) Settings(ctx context.Context) (s Settings, err error) {
	var versioning struct{ Status string }
	if err := b.setting(ctx, "versioning", request{}, &versioning); err != nil {
		return s, err
	}
	switch versioning.Status {
	case "Enabled":
		s.Versioning = metadata.VersioningEnabled
	case "Suspended":
		s.Versioning = metadata.VersioningSuspended
	default:
		return s, nil
	}
	var lock struct {
		ObjectLockEnabled string
		Default           struct {
			Mode        string
			Days, Years int
		} `xml:"Rule>DefaultRetention"`
	}
	if err := b.setting(ctx, "object-lock", request{}, &lock); err != nil {
		return s, err
	}
	s.ObjectLock = lock.ObjectLockEnabled == "Enabled"
	s.DefaultRetention = metadata.DefaultRetention{Mode: lockModes[lock.Default.Mode], Days: lock.Default.Days, Years: lock.Default.Years}
	if !s.DefaultRetention.Valid() {
		return s, failedf("the default retention is not valid: %.100q for %d days, %d years", lock.Default.Mode, lock.Default.Days, lock.Default.Years)
	}
	return s, nil
}

// uncopied are the settings that a migration only reports.
var uncopied = []struct {
	subresource, name string
	inUse             func(document []byte) bool
}{
	{"policy", "bucket policy", func(d []byte) bool { return bytes.Contains(d, []byte(`"Effect"`)) }},
	{"acl", "public bucket ACL", has("URI")},
	{"acl", "bucket ACL for other accounts", grantsToOthers},
	{"versioning", "prefixes excluded from versioning", has("ExcludedPrefixes")},
	{"versioning", "folders excluded from versioning", says("ExcludeFolders", "true")},
	{"versioning", "MFA delete", says("MfaDelete", "Enabled")},
	{"publicAccessBlock", "Block Public Access", func(d []byte) bool { return bytes.Contains(d, []byte(">true<")) }},
	{"ownershipControls", "object ownership", says("ObjectOwnership", "ObjectWriter", "BucketOwnerPreferred")},
	{"encryption", "default encryption", has("SSEAlgorithm")},
	{"lifecycle", "lifecycle rules", has("Rule")},
	{"cors", "CORS rules", has("CORSRule")},
	{"tagging", "bucket tags", has("Tag")},
	{"notification", "notifications", has("Event", "EventBridgeConfiguration")},
	{"replication", "replication rules", has("Rule")},
	{"logging", "access logging", has("LoggingEnabled")},
	{"website", "website hosting", has("IndexDocument", "RedirectAllRequestsTo")},
	{"requestPayment", "requester pays", says("Payer", "Requester")},
	{"accelerate", "transfer acceleration", says("Status", "Enabled")},
	{"inventory", "inventory reports", has("InventoryConfiguration")},
	{"analytics", "storage class analysis", has("AnalyticsConfiguration")},
	{"metrics", "request metrics", has("MetricsConfiguration")},
	{"intelligent-tiering", "intelligent tiering", has("IntelligentTieringConfiguration")},
}

// has returns a test for XML documents that contain one of the elements.
func has(elements ...string) func([]byte) bool {
	return func(document []byte) bool {
		for d := xml.NewDecoder(bytes.NewReader(document)); ; {
			token, err := d.Token()
			if err != nil {
				return false
			}
			if start, ok := token.(xml.StartElement); ok && slices.Contains(elements, start.Name.Local) {
				return true
			}
		}
	}
}

// says returns a test for XML documents in which an element has one of the values.
func says(element string, values ...string) func([]byte) bool {
	return func(document []byte) bool {
		return slices.ContainsFunc(values, func(v string) bool { return bytes.Contains(document, []byte("<"+element+">"+v+"<")) })
	}
}

func grantsToOthers(document []byte) bool {
	var acl struct {
		Owner    string   `xml:"Owner>ID"`
		Grantees []string `xml:"AccessControlList>Grant>Grantee>ID"`
	}
	return xml.Unmarshal(document, &acl) == nil && slices.ContainsFunc(acl.Grantees, func(id string) bool { return id != "" && id != acl.Owner })
}

// Uncopied names the other settings that the bucket has, and those that cannot be read.
func (b Bucket) Uncopied(ctx context.Context) (names []string) {
	for _, s := range uncopied {
		switch document, err := b.subresource(ctx, s.subresource, request{}); {
		case remote.Status(err) == http.StatusForbidden:
			names = append(names, s.name+" (unknown: access denied)")
		case err != nil:
			names = append(names, s.name+" (unknown: the request failed)")
		case s.inUse(document):
			names = append(names, s.name)
		}
	}
	return names
}
