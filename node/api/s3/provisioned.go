package s3

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// StoredPolicy validates a bucket policy with policy.Check, and returns its stored form.
func StoredPolicy(bucket string, document []byte) ([]byte, error) {
	if len(document) > maxPolicy {
		return nil, fmt.Errorf("the policy has %d bytes; the limit is %d", len(document), maxPolicy)
	}
	return policy.Encode(document), policy.Check(document, bucket)
}

// PublicReadPolicy returns the stored form of a bucket policy that lets anyone download the objects
// with one of the prefixes, but not list them. Without prefixes there is no policy.
func PublicReadPolicy(bucket string, prefixes []string) ([]byte, error) {
	if len(prefixes) == 0 {
		return nil, nil
	}
	var resources []string
	for _, prefix := range prefixes {
		if strings.ContainsAny(prefix, "*?") || strings.Contains(prefix, "${") || strings.HasPrefix(prefix, "/") {
			return nil, fmt.Errorf("invalid prefix %.100q: write the start of a key, such as avatars/, without wildcards, variables or a leading slash", prefix)
		}
		resources = append(resources, "arn:aws:s3:::"+bucket+"/"+prefix+"*")
	}
	list, err := json.Marshal(resources)
	if err != nil {
		return nil, err
	}
	return StoredPolicy(bucket, fmt.Appendf(nil,
		`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetObject"],"Resource":%s}]}`, list))
}

// OriginsCORS returns the stored form of a CORS configuration that allows all methods and headers
// to the origins. Without origins there is no configuration.
func OriginsCORS(origins []string) ([]byte, error) {
	if err := CheckCORSOrigins(origins); err != nil || len(origins) == 0 {
		return nil, err
	}
	r := defaultCORS(origins).Rules[0]
	rule := corsRule{Origins: r.Origins, Methods: r.Methods, Headers: r.Headers, Expose: r.Expose, MaxAge: &r.MaxAge}
	if rule.wrong() != "" {
		return nil, errors.New("an origin of a bucket can have only one wildcard")
	}
	document, err := xml.Marshal(corsDocument{Rules: []corsRule{rule}})
	if len(document) > maxPolicy {
		return nil, fmt.Errorf("the origins have more than %d bytes", maxPolicy)
	}
	return marked(document), err
}

// StoredCORS validates a request body as PutBucketCors does, and returns its stored form.
func StoredCORS(body []byte) ([]byte, error) {
	var d corsDocument
	if err := parseRules(body, &d); err != nil {
		return nil, err
	}
	if err := d.check(); err != nil {
		return nil, err
	}
	return storedXML(metadata.SettingCORS, d)
}

// StoredLifecycle validates a request body as PutBucketLifecycleConfiguration does, and returns its
// stored form. Rules that the stored document was already has keep the time at which they were set.
func StoredLifecycle(body, was []byte, now time.Time) ([]byte, error) {
	var d, before lifecycle
	if err := parseRules(body, &d); err != nil {
		return nil, err
	}
	if err := d.check(); err != nil {
		return nil, err
	}
	if Wrote(was) {
		if err := readKept(was, &before); err != nil {
			return nil, err
		}
	}
	d.Space, d.MinimumSize = before.Space, before.MinimumSize
	d.setGiven(before.read(), now)
	return storedXML(metadata.SettingLifecycle, d)
}

// StoredEncryption returns the stored form of default encryption with SSE-S3.
func StoredEncryption() ([]byte, error) {
	return storedXML(metadata.SettingEncryption, encryptionOf(encryptionRule{Default: &defaultEncryption{Algorithm: object.KeyAlgorithm}}))
}

// StoredKMSEncryption returns the stored form of default encryption with SSE-KMS. keyID is "" for the default key.
func StoredKMSEncryption(keyID string) ([]byte, error) {
	rule := encryptionRule{Default: &defaultEncryption{Algorithm: string(sse.KMS), KeyID: keyID}}
	return storedXML(metadata.SettingEncryption, encryptionOf(rule))
}

// CheckObjectTags validates the tags that a rule selects objects by.
func CheckObjectTags(tags metadata.Tags) error {
	var list []tag
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		list = append(list, tag{key, tags[key]})
	}
	_, err := keptTags(list)
	return err
}

// parseRules explains the error that a request would get only as a code.
func parseRules(body []byte, v any) error {
	err := parseStrictXML(body, maxElementsOf(v), v)
	if err != nil && !errors.As(err, new(*object.Refusal)) {
		return fmt.Errorf("%w: check the syntax, and that days, sizes and seconds are whole numbers without a unit", err)
	}
	return err
}

func storedXML(s metadata.Setting, v any) ([]byte, error) {
	document, err := xml.Marshal(v)
	if limit := s.MaxSize(); len(document) >= limit {
		return nil, fmt.Errorf("the document has more than %d KiB when stored", limit>>10)
	}
	return marked(document), err
}
