package iam_test

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// listing supplies s3:prefix.
type listing string

func (l listing) Says(w policy.Word) (string, bool) { return string(l), w == policy.Prefix && l != "" }

// allows asks the real evaluator about a bucket of the root user. For a listing, key is the prefix.
func allows(c iam.Credential, need policy.Need, bucket, key string) bool {
	who := policy.Subject{User: c.Owner, Identity: c.Identity}
	if need.Action == policy.ListObjects {
		who.Words, key = listing(key), ""
	}
	authorizer := object.Judge{Effort: *policy.NewEffort()}
	return authorizer.Check(who, need, metadata.BucketPermissions{Bucket: metadata.Bucket{Name: bucket, Owner: iam.Root}}, key) == nil
}

var (
	get  = policy.GetObject.Need()
	put  = policy.CreateObject.Need()
	list = policy.ListObjects.Need()
)

func credential(t *testing.T, s *iam.Service, id string) iam.Credential {
	t.Helper()
	c, ok, err := s.Credential(t.Context(), id)
	if !ok {
		t.Fatalf("key %s does not work: %v", id, err)
	}
	return c
}

func addKey(t *testing.T, s *iam.Service, spec iam.KeySpec) string {
	t.Helper()
	k, _, err := s.AddKey(t.Context(), spec)
	must(t, err)
	return k.ID
}

// Each generated scope allows exactly these of all S3 actions, and only in its bucket.
func TestGeneratedScopes(t *testing.T) {
	const (
		reads = "GetBucketLocation GetBucketStats GetBucketVersioning GetObject GetObjectAcl GetObjectAttributes GetObjectTagging GetObjectVersion " +
			"GetObjectVersionAcl GetObjectVersionAttributes GetObjectVersionTagging ListBucket ListBucketMultipartUploads ListBucketVersions ListMultipartUploadParts " +
			"GetBucketObjectLockConfiguration GetObjectLegalHold GetObjectRetention "
		writes = "AbortMultipartUpload CreateBucket GetBucketLocation ListMultipartUploadParts PutObject "
	)
	s := newService(t)
	for access, names := range map[iam.Access]string{
		iam.ReadOnly: reads, iam.WriteOnly: writes, iam.ReadWrite: reads + writes + "DeleteObject DeleteObjectTagging PutObjectAcl PutObjectTagging",
	} {
		c := credential(t, s, addKey(t, s, iam.KeySpec{Bucket: "media", Access: access}))
		for a := range policy.S3ListAllMyBuckets {
			need := policy.Needs(policy.ManageBucket, a)
			if a == policy.S3CreateBucket {
				need.Action = policy.CreateBucket
			}
			want := slices.Contains(strings.Fields(names), strings.TrimPrefix(a.String(), "s3:"))
			if got := allows(c, need, "media", "k"); got != want {
				t.Errorf("access %d, %s: allowed is %t", access, a, got)
			}
			if allows(c, need, "media2", "k") {
				t.Errorf("access %d, %s: allowed in another bucket", access, a)
			}
		}
		if !allows(c, policy.ListBuckets.Need(), "", "") {
			t.Errorf("access %d: cannot list buckets", access)
		}
	}
}

func TestAPrefixHidesTheRestOfTheBucket(t *testing.T) {
	s := newService(t)
	c := credential(t, s, addKey(t, s, iam.KeySpec{Bucket: "media", Prefix: "app/"}))
	if allows(c, list, "media", "") || allows(c, policy.ReadStats.Need(), "media", "") {
		t.Error("the key can list or count the whole bucket")
	}
	if !allows(c, policy.HeadBucket.Need(), "media", "") {
		t.Error("the key cannot check that the bucket exists")
	}
}

func FuzzPrefixIsLiteral(f *testing.F) {
	for _, seed := range [][2]string{
		{"app/", "app/x"}, {"app/", "app"}, {"a*/", "ab/x"}, {"a*/", "a*/x"}, {"a?", "ab"}, {"a?", "a?b"}, {"$", "$x"},
		{"${aws:username}/", "usr-root/x"}, {"${aws:username}/", "${aws:username}/x"}, {"${*}", "*"}, {"${", "${x"},
		{`"}]\`, `"}]\x`}, {"ä <&>\n", "ä <&>\n/"}, {"/", "/x"}, {"A", "a"}, {" ", "x"},
		{strings.Repeat("*", 1024), strings.Repeat("*", 1024)}, {strings.Repeat("\x01", 1024), strings.Repeat("\x01", 1024)},
	} {
		f.Add(seed[0], seed[1])
	}
	f.Fuzz(func(t *testing.T, prefix, key string) {
		if !utf8.ValidString(prefix) || !utf8.ValidString(key) || max(len(prefix), len(key)) > 1024 || key == "" {
			return
		}
		doc, err := iam.KeySpec{Bucket: "media", Prefix: prefix}.ScopeDocument()
		must(t, err)
		must(t, iam.KeySpec{Scope: doc}.Validate(false)) // it fits into a row
		scope, err := policy.ParseIdentity(doc)
		must(t, err)
		c := iam.Credential{Owner: iam.Root, Identity: &policy.Identity{Scope: scope}}
		for _, need := range []policy.Need{get, put, list} {
			if got := allows(c, need, "media", key); got != strings.HasPrefix(key, prefix) {
				t.Errorf("prefix %q, key %q, %v: allowed is %t", prefix, key, need.All.List(), got)
			}
		}
	})
}
