package qingstor

import (
	"crypto/md5"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
)

const defaultEncryption = `<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>` +
	`</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>`

// Every write to a bucket with default encryption is encrypted or refused.
func TestDefaultEncryptionOnEveryWritePath(t *testing.T) {
	const to = "/mybucket/new"
	var (
		s3Create, qsCreate = byS3("POST", to+"?uploads", ""), byQingStor("POST", to+"?uploads", "")
		s3Part             = byS3("PUT", to+"?partNumber=1&uploadId=UPLOAD", "payload")
		qsPart             = byQingStor("PUT", to+"?part_number=1&upload_id=UPLOAD", "payload")
		s3PartCopy         = byS3("PUT", s3Part.target, "", "X-Amz-Copy-Source: /source/plain")
		qsPartCopy         = byQingStor("PUT", qsPart.target, "", "X-Qs-Copy-Source: /source/plain")
		qsComplete         = byQingStor("POST", to+"?upload_id=UPLOAD", `{"object_parts":[{"part_number":1}]}`)
		s3Complete         = byS3("POST", to+"?uploadId=UPLOAD",
			fmt.Sprintf("<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>%x</ETag></Part></CompleteMultipartUpload>", md5.Sum([]byte("payload"))))
		firstAppend, nextAppend = byQingStor("POST", to+"?append&position=0", "pay"), byQingStor("POST", to+"?append&position=3", "load")
		enable                  = byS3("PUT", "/mybucket?encryption", defaultEncryption)
	)
	move := func(from string) apiRequest { return byQingStor("PUT", to, "", "X-Qs-Move-Source: "+from) }
	const anybodyWrites = `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::mybucket/*"}}`
	type steps = []apiRequest
	for name, tc := range map[string]struct {
		steps
		refused bool // the last step
	}{
		"S3 PUT":                     {steps: steps{enable, byS3("PUT", to, "payload")}},
		"S3 form":                    {steps: steps{enable, byS3("PUT", "/mybucket?policy", anybodyWrites), {formRequest("key", "new"), true}}},
		"S3 copy":                    {steps: steps{enable, byS3("PUT", to, "", "X-Amz-Copy-Source: /source/plain")}},
		"S3 copy to itself":          {steps: steps{byS3("PUT", to, "payload"), enable, byS3("PUT", to, "", "X-Amz-Copy-Source: "+to, "X-Amz-Metadata-Directive: REPLACE")}},
		"S3 multipart":               {steps: steps{enable, s3Create, s3Part, s3Complete}},
		"S3 part copy":               {steps: steps{enable, s3Create, s3PartCopy, s3Complete}},
		"QingStor PUT":               {steps: steps{enable, byQingStor("PUT", to, "payload")}},
		"QingStor form":              {steps: steps{enable, {signedForm("key", "new"), false}}},
		"QingStor copy":              {steps: steps{enable, byQingStor("PUT", to, "", "X-Qs-Copy-Source: /source/plain")}},
		"QingStor fetch":             {steps: steps{enable, byQingStor("PUT", to, "", "X-Qs-Fetch-Source: http://example.com/a")}},
		"QingStor append":            {steps: steps{enable, firstAppend, nextAppend}},
		"QingStor multipart":         {steps: steps{enable, qsCreate, qsPart, qsComplete}},
		"QingStor part copy":         {steps: steps{enable, qsCreate, qsPartCopy, qsComplete}},
		"QingStor image save":        {steps: steps{enable, byQingStor("GET", "/source/picture?image&action="+url.QueryEscape("resize:w_8|save:b_mybucket,k_new"), "")}},
		"move of an SSE-S3 object":   {steps: steps{enable, byS3("PUT", "/source/a", "payload", "X-Amz-Server-Side-Encryption: AES256"), move("/source/a")}},
		"move from another bucket":   {steps{enable, move("/source/plain")}, true},
		"move of an older object":    {steps{byS3("PUT", "/mybucket/old", "payload"), enable, move("/mybucket/old")}, true},
		"append to an older object":  {steps{firstAppend, enable, nextAppend}, true},
		"older upload, S3 part":      {steps{s3Create, enable, s3Part}, true},
		"older upload, S3 part copy": {steps{s3Create, enable, s3PartCopy}, true},
		"older upload, S3 complete":  {steps{s3Create, s3Part, enable, s3Complete}, true},
		"older upload, QS part":      {steps{qsCreate, enable, qsPart}, true},
		"older upload, QS part copy": {steps{qsCreate, enable, qsPartCopy}, true},
		"older upload, QS complete":  {steps{qsCreate, qsPart, enable, qsComplete}, true},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBothAPIs(t)
			b.must(testKey, byS3("PUT", "/mybucket", ""), byS3("PUT", "/source", ""), byS3("PUT", "/source/plain", "payload"), byS3("PUT", "/source/picture", aPicture(t, 40, 30)))
			inUpload := func(r apiRequest) apiRequest { return r }
			for _, r := range tc.steps[:len(tc.steps)-1] {
				if strings.HasSuffix(r.target, "?uploads") {
					inUpload = b.startUpload(testKey, r)
				} else {
					b.must(testKey, inUpload(r))
				}
			}
			last := inUpload(tc.steps[len(tc.steps)-1])
			if tc.refused {
				before := b.contents()
				if w := b.send(testKey, last); w.Code != 400 || !strings.Contains(w.Body.String(), "default encryption") {
					t.Errorf("got %d %s, want a refusal", w.Code, w.Body)
				}
				if after := b.contents(); !reflect.DeepEqual(after, before) {
					t.Errorf("the refused request changed %v to %v", before, after)
				}
				return
			}
			b.must(testKey, last, byS3("GET", to, ""))
			o := b.registry.stored("mybucket")["new"]
			if len(o.DataKey) == 0 || o.Size == 0 || slices.ContainsFunc(o.Records, func(p metadata.Part) bool { return !p.Sealed() }) {
				t.Errorf("the object is not encrypted: %+v", o)
			}
		})
	}
}

// contents returns the number of parts of each object and upload.
func (b *bothAPIs) contents() map[string]int {
	parts := map[string]int{}
	buckets, _, err := b.registry.Buckets(b.t.Context(), metadata.BucketQuery{Limit: 100})
	b.registry.check(err)
	for _, bucket := range buckets {
		for key, o := range b.registry.stored(bucket.Name) {
			parts[bucket.Name+"/"+key] = len(o.Records)
		}
		for id, u := range b.registry.uploads(bucket.Name) {
			parts[id] = u.parts
		}
	}
	return parts
}
