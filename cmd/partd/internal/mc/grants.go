package mc

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/strictjson"
)

const (
	arnPrefix     = "arn:aws:s3:::"
	policyVersion = "2012-10-17"

	getLocation = "s3:GetBucketLocation"
	listBucket  = "s3:ListBucket"
	listUploads = "s3:ListBucketMultipartUploads"
	getObject   = "s3:GetObject"
)

var writeActions = []string{"s3:AbortMultipartUpload", "s3:DeleteObject", "s3:ListMultipartUploadParts", "s3:PutObject"}

// access is what anonymous clients may do below a prefix.
type access struct{ read, write bool }

// grant allows anonymous clients one action on one resource.
type grant struct {
	action, resource string
	prefix           string // if set, the only prefix that may be listed
}

// bucketPolicy is a policy, divided into the grants that "mc anonymous set" manages and everything else.
type bucketPolicy struct {
	bucket   string // its ARN
	document policyDocument
	grants   []grant
}

type policyDocument struct {
	Version   string
	ID        string `json:"Id,omitempty"`
	Statement oneOrMany[json.RawMessage]
}

// statement has the fields that can express grants.
type statement struct {
	Action    oneOrMany[string]
	Condition map[string]map[string]oneOrMany[string] `json:",omitempty"`
	Effect    string
	Principal json.RawMessage
	Resource  oneOrMany[string]
	Sid       string
}

// oneOrMany is a JSON array, which a policy may replace with its only element.
type oneOrMany[T any] []T

func (o *oneOrMany[T]) UnmarshalJSON(data []byte) error {
	if data[0] != '[' {
		data = slices.Concat([]byte("["), data, []byte("]"))
	}
	return json.Unmarshal(data, (*[]T)(o))
}

// parsePolicy reads the policy of a bucket, which is empty if there is none.
func parsePolicy(bucket, text string) (*bucketPolicy, error) {
	p := &bucketPolicy{bucket: arnPrefix + bucket, document: policyDocument{Version: policyVersion}}
	if text == "" {
		return p, nil
	}
	if err := json.Unmarshal([]byte(text), &p.document); err != nil {
		return nil, fmt.Errorf("read the policy: %w", err)
	}
	p.document.Statement = slices.DeleteFunc(p.document.Statement, func(raw json.RawMessage) bool {
		grants, sid := p.grantsOf(raw)
		if sid != "" { // others, such as a website, find their statement by its name
			return false
		}
		p.grants = append(p.grants, grants...)
		return grants != nil
	})
	return p, nil
}

// allGrants includes those of named statements.
func (p *bucketPolicy) allGrants() []grant {
	all := slices.Clone(p.grants)
	for _, raw := range p.document.Statement {
		grants, _ := p.grantsOf(raw)
		all = append(all, grants...)
	}
	return all
}

// grantsOf returns the grants that say all that a statement says, or nil if there are none.
func (p *bucketPolicy) grantsOf(raw json.RawMessage) (grants []grant, sid string) {
	var s statement
	if strictjson.DecodeFirst(raw, &s) != nil || s.Effect != "Allow" || !isEveryone(s.Principal) {
		return nil, ""
	}
	prefixes := []string{""}
	if len(s.Condition) > 0 {
		prefixes = s.Condition["StringEquals"]["s3:prefix"]
		if len(s.Condition) > 1 || len(s.Condition["StringEquals"]) > 1 || slices.Contains(prefixes, "") || !slices.Equal(s.Action, oneOrMany[string]{listBucket}) {
			return nil, ""
		}
	}
	for _, action := range s.Action {
		onBucket := action == getLocation || action == listBucket || action == listUploads
		if !onBucket && action != getObject && !slices.Contains(writeActions, action) {
			return nil, ""
		}
		for _, resource := range s.Resource {
			if resource != p.bucket && !strings.HasPrefix(resource, p.bucket+"/") {
				return nil, ""
			}
			for _, prefix := range prefixes {
				if onBucket == (resource == p.bucket) {
					grants = append(grants, grant{action, resource, prefix})
				}
			}
		}
	}
	return grants, s.Sid
}

func isEveryone(principal json.RawMessage) bool {
	return slices.Contains([]string{`"*"`, `{"AWS":"*"}`, `{"AWS":["*"]}`}, strings.Join(strings.Fields(string(principal)), ""))
}

// grantsFor returns the grants that make up an access to a prefix.
func (p *bucketPolicy) grantsFor(prefix string, a access) (grants []grant) {
	objects := p.bucket + "/" + prefix + "*"
	if a.read || a.write {
		grants = append(grants, grant{getLocation, p.bucket, ""})
	}
	if a.read {
		grants = append(grants, grant{listBucket, p.bucket, prefix}, grant{getObject, objects, ""})
	}
	if a.write {
		grants = append(grants, grant{listUploads, p.bucket, ""})
		for _, action := range writeActions {
			grants = append(grants, grant{action, objects, ""})
		}
	}
	return grants
}

// set replaces the access to one prefix. Other prefixes keep theirs.
func (p *bucketPolicy) set(prefix string, a access) {
	old := p.grantsFor(prefix, access{read: true, write: true})
	var othersRead, othersWrite bool
	for _, g := range p.allGrants() {
		if !slices.Contains(old, g) {
			othersRead = othersRead || g.action == getObject
			othersWrite = othersWrite || slices.Contains(writeActions, g.action)
		}
	}
	wanted := p.grantsFor(prefix, a)
	ends := func(g grant) bool {
		switch {
		case slices.Contains(wanted, g):
			return false
		case g.action == getLocation:
			return !othersRead && !othersWrite
		case g.action == listUploads:
			return !othersWrite
		case g == p.wholeListing(): // as with MinIO's mc, it lasts as long as anything is readable
			return !othersRead
		}
		return slices.Contains(old, g)
	}
	p.document.Statement = slices.DeleteFunc(p.document.Statement, func(raw json.RawMessage) bool {
		grants, _ := p.grantsOf(raw)
		changes := slices.ContainsFunc(grants, ends)
		if changes {
			p.grants = append(p.grants, grants...)
		}
		return changes
	})
	p.grants = append(slices.DeleteFunc(p.grants, ends), wanted...)
}

func (p *bucketPolicy) wholeListing() grant { return grant{listBucket, p.bucket, ""} }

// rules returns the access that set has given, by prefix.
func (p *bucketPolicy) rules() map[string]access {
	all := p.allGrants()
	has := func(prefix string, a access) bool {
		return !slices.ContainsFunc(p.grantsFor(prefix, a), func(g grant) bool { return !slices.Contains(all, g) })
	}
	rules := map[string]access{}
	for _, g := range all {
		prefix := strings.TrimSuffix(strings.TrimPrefix(g.resource, p.bucket+"/"), "*")
		if a := (access{has(prefix, access{read: true}), has(prefix, access{write: true})}); a != (access{}) {
			rules[prefix] = a
		}
	}
	return rules
}

// get returns the access to a prefix, including that of shorter prefixes.
func (p *bucketPolicy) get(prefix string) (sum access) {
	for shorter, a := range p.rules() {
		if strings.HasPrefix(prefix, strings.TrimRight(shorter, "*")) {
			sum = access{sum.read || a.read, sum.write || a.write}
		}
	}
	return sum
}

func (p *bucketPolicy) isEmpty() bool { return len(p.grants) == 0 && len(p.document.Statement) == 0 }

// marshal writes one statement for the resources that have the same actions, and one for the listable prefixes.
func (p *bucketPolicy) marshal() ([]byte, error) {
	actions, prefixes := map[string][]string{}, []string(nil)
	for _, g := range p.grants {
		if g.prefix != "" {
			prefixes = append(prefixes, g.prefix)
		} else {
			actions[g.resource] = append(actions[g.resource], g.action)
		}
	}
	var statements []statement
	for _, resource := range slices.Sorted(maps.Keys(actions)) {
		allowed := sortedSet(actions[resource])
		if i := slices.IndexFunc(statements, func(s statement) bool { return slices.Equal(s.Action, allowed) }); i >= 0 {
			statements[i].Resource = append(statements[i].Resource, resource)
		} else {
			statements = append(statements, statement{Action: allowed, Resource: []string{resource}})
		}
	}
	if prefixes != nil {
		statements = slices.Insert(statements, min(1, len(statements)), statement{
			Action: []string{listBucket}, Resource: []string{p.bucket},
			Condition: map[string]map[string]oneOrMany[string]{"StringEquals": {"s3:prefix": sortedSet(prefixes)}},
		})
	}
	document := p.document
	document.Statement = slices.Clone(document.Statement)
	for _, s := range statements {
		s.Effect, s.Principal = "Allow", json.RawMessage(`{"AWS":["*"]}`)
		raw, err := json.Marshal(s)
		if err != nil {
			return nil, err
		}
		document.Statement = append(document.Statement, raw)
	}
	return json.Marshal(document)
}

func sortedSet(values []string) oneOrMany[string] {
	return slices.Compact(slices.Sorted(slices.Values(values)))
}
