package qingstor

import (
	"encoding/base64"
	"fmt"
	"net/url"
	"reflect"
	"testing"
)

const sharedByTag = `{"Version":"2012-10-17","Statement":[
{"Effect":"Allow","Principal":{"AWS":"usr-other"},"Resource":"arn:aws:s3:::mybucket/*","Condition":{"StringEquals":{"s3:ExistingObjectTag/shared":"yes"}},
 "Action":["s3:GetObject","s3:GetObjectAttributes","s3:GetObjectTagging","s3:PutObjectTagging","s3:DeleteObjectTagging"]},
{"Effect":"Allow","Principal":{"AWS":"usr-other"},"Resource":"arn:aws:s3:::mybucket/*","Action":"s3:DeleteObject"},
{"Effect":"Allow","Principal":"*","Resource":"arn:aws:s3:::mybucket/*","Action":"s3:GetObject","Condition":{"StringEquals":{"s3:ExistingObjectTag/public":"yes"}}}]}`

// The owner replaces an object after each lookup of a request in turn. If the replacement is not
// shared, the request must not read or change it.
func TestTagConditionsApplyToTheRowThatIsUsed(t *testing.T) {
	const source, s3Source, qsSource = "/mybucket/a", "X-Amz-Copy-Source: /mybucket/a", "X-Qs-Copy-Source: /mybucket/a"
	stamp := "watermark_image:u_" + base64.RawURLEncoding.EncodeToString([]byte("http://qs.test/mybucket/a"))
	for name, tc := range map[string]struct {
		apiRequest
		lookups int  // of the source, if nothing interferes
		commits bool // only if the source is still the row that was read last
	}{
		"S3 GET":              {byS3("GET", source, ""), 2, false},
		"S3 GET, overrides":   {byS3("GET", source+"?response-content-type=text/html", ""), 2, false},
		"S3 HEAD":             {byS3("HEAD", source, ""), 2, false},
		"S3 HEAD of a part":   {byS3("HEAD", source+"?partNumber=1", ""), 3, false},
		"S3 attributes":       {byS3("GET", source+"?attributes", "", "X-Amz-Object-Attributes: ETag,ObjectParts"), 2, false},
		"S3 get tags":         {byS3("GET", source+"?tagging", ""), 2, false},
		"S3 put tags":         {byS3("PUT", source+"?tagging", "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>"), 2, true},
		"S3 delete tags":      {byS3("DELETE", source+"?tagging", ""), 2, true},
		"S3 copy":             {byS3("PUT", "/theirs/b", "", s3Source), 2, true},
		"S3 copy of the data": {byS3("PUT", "/theirs/b", "", s3Source, "X-Amz-Server-Side-Encryption: AES256"), 3, false},
		"S3 part copy":        {byS3("PUT", "/theirs/b?partNumber=1&uploadId=UPLOAD", "", s3Source), 2, false},
		"QingStor GET":        {byQingStor("GET", source, ""), 2, false},
		"QingStor HEAD":       {byQingStor("HEAD", source, ""), 2, false},
		"QingStor copy":       {byQingStor("PUT", "/theirs/b", "", qsSource), 2, true},
		"QingStor move":       {byQingStor("PUT", "/theirs/b", "", "X-Qs-Move-Source: "+source), 2, true},
		"QingStor part copy":  {byQingStor("PUT", "/theirs/b?part_number=1&upload_id=UPLOAD", "", qsSource), 2, false},
		"QingStor image":      {byQingStor("GET", source+"?image&action=info", ""), 2, false},
		"QingStor watermark":  {byQingStor("GET", "/theirs/picture?image&action="+url.QueryEscape(stamp), ""), 2, false},
	} {
		for after := 1; after <= tc.lookups; after++ {
			for _, tags := range []string{"shared=no", "shared=yes&new=yes"} {
				t.Run(fmt.Sprintf("%s/%s after lookup %d", name, tags, after), func(t *testing.T) {
					b := newBothAPIs(t)
					b.must(testKey, byS3("PUT", "/mybucket", ""), byS3("PUT", "/mybucket?policy", sharedByTag), byS3("PUT", source, aPicture(t, 4, 4), "X-Amz-Tagging: shared=yes"))
					b.must(otherKey, byS3("PUT", "/theirs", ""), byS3("PUT", "/theirs/picture", aPicture(t, 40, 40)))
					inUpload := b.startUpload(otherKey, byS3("POST", "/theirs/b?uploads", ""))
					row := func() storedObject { return b.registry.stored("mybucket")["a"] }
					var replacement storedObject
					lookups := 0
					b.registry.afterLookup = func(key string) {
						if key != "a" {
							return
						}
						if lookups++; lookups == after {
							b.must(testKey, byS3("PUT", source, aPicture(t, 5, 5), "X-Amz-Tagging: "+tags))
							replacement = row()
						}
					}
					w := b.send(otherKey, inUpload(tc.apiRequest))
					if lookups < after {
						t.Fatalf("the request made %d lookups: %d %s", lookups, w.Code, w.Body)
					}
					denied := tags == "shared=no" && (after < tc.lookups || tc.commits)
					if denied && w.Code != 403 || !denied && w.Code >= 300 {
						t.Errorf("status %d, want denied = %t: %.200q", w.Code, denied, w.Body)
					}
					if tags == "shared=no" && !reflect.DeepEqual(row(), replacement) {
						t.Errorf("the request changed the object that is not shared: %+v", row())
					}
					if !denied && !tc.commits && after == tc.lookups && lookups != after {
						t.Errorf("the request made %d lookups, want %d", lookups, tc.lookups)
					}
				})
			}
		}
	}
}

// Response overrides need a permission of the caller's own, on the row that is served.
func TestOverridesAreAuthorizedOnTheRowThatIsServed(t *testing.T) {
	const target = "/mybucket/a?response-content-type=text/html"
	for name, tc := range map[string]struct {
		apiRequest
		first, second string
	}{
		"S3 checks after the lookup":        {byS3("GET", target, ""), "public=yes", "shared=yes"},
		"QingStor checks before the lookup": {byQingStor("GET", target, ""), "shared=yes", "public=yes"},
	} {
		b := newBothAPIs(t)
		b.must(testKey, byS3("PUT", "/mybucket", ""), byS3("PUT", "/mybucket?policy", sharedByTag), byS3("PUT", "/mybucket/a", "1", "X-Amz-Tagging: "+tc.first))
		lookups := 0
		b.registry.afterLookup = func(string) {
			if lookups++; lookups == 2 {
				b.must(testKey, byS3("PUT", "/mybucket/a", "2", "X-Amz-Tagging: "+tc.second))
			}
		}
		if w := b.send(otherKey, tc.apiRequest); w.Code != 403 || lookups < 2 {
			t.Errorf("%s: status %d after %d lookups, want 403", name, w.Code, lookups)
		}
	}
}

func TestLookupsWithoutTagConditions(t *testing.T) {
	b := newBothAPIs(t)
	b.must(testKey, byS3("PUT", "/mybucket", ""), byS3("PUT", "/mybucket/a", "payload"))
	for _, api := range []func(string, string, string, ...string) apiRequest{byS3, byQingStor} {
		for method, want := range map[string]int{"GET": 1, "HEAD": 1, "PUT": 0} {
			lookups, r := 0, api(method, "/mybucket/a", map[string]string{"PUT": "payload"}[method])
			b.registry.afterLookup = func(string) { lookups++ }
			if b.must(testKey, r); lookups != want {
				t.Errorf("%s (S3: %t) made %d lookups, want %d", method, r.s3, lookups, want)
			}
		}
	}
}
