package qingstor

import (
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

const encrypted = "X-Amz-Server-Side-Encryption: AES256"

// wantEncrypted checks an object's content, if that is given, and that none of its parts is stored in plaintext.
func (b *bothAPIs) wantEncrypted(key, body string) {
	b.t.Helper()
	w := b.send(testKey, byS3("GET", "/mybucket/"+key, ""))
	if got := w.Header().Get("X-Amz-Server-Side-Encryption"); got != "AES256" || body != "" && w.Body.String() != body {
		b.t.Errorf("%s = %d with %d bytes and the encryption %q", key, w.Code, w.Body.Len(), got)
	}
	for _, p := range b.registry.stored(testBucket)[key].Records {
		if !p.Sealed() {
			b.t.Errorf("part %d of %s is not encrypted", p.Number, key)
		}
	}
}

func TestACopiedPartEncryptsItsUpload(t *testing.T) {
	b := newBothAPIs(t)
	first, source := strings.Repeat("a", 4<<20), strings.Repeat("s", 4<<20)
	b.must(testKey, byS3("PUT", "/mybucket", ""), byS3("PUT", "/mybucket/source", source, encrypted))
	of := b.startUpload(testKey, byS3("POST", "/mybucket/k?uploads", "", "X-Amz-Checksum-Algorithm: CRC32"))
	b.must(testKey,
		of(byQingStor("PUT", "/mybucket/k?upload_id=UPLOAD&part_number=0", first)),
		of(byQingStor("PUT", "/mybucket/k?upload_id=UPLOAD&part_number=1", "", "X-QS-Copy-Source: /mybucket/source")),
		of(byQingStor("PUT", "/mybucket/k?upload_id=UPLOAD&part_number=2", "last")))
	complete := of(byQingStor("POST", "/mybucket/k?upload_id=UPLOAD",
		`{"object_parts":[{"part_number":0},{"part_number":1},{"part_number":2}]}`))
	b.must(testKey, complete, complete)
	b.wantEncrypted("k", first+source+"last")
	if o, err := b.registry.Object(t.Context(), testBucket, "k"); err != nil || len(o.Checksum.Sum) == 0 {
		t.Errorf("the checksum is %+v, %v", o.Checksum, err)
	}
}

// Concurrent requests have all looked up the upload before it had a key.
func TestPartsOfAnUploadThatIsEncryptedMeanwhile(t *testing.T) {
	b, ctx := newBothAPIs(t), t.Context()
	text := strings.Repeat("s", 4<<20)
	b.must(testKey, byS3("PUT", "/mybucket", ""), byS3("PUT", "/mybucket/source", text, encrypted))
	objects := b.qs.(*handler).Objects
	stale, err := objects.CreateUpload(ctx, object.Draft{Bucket: testBucket, Key: "k", Attributes: object.Attributes{}}, nil)
	b.registry.check(err)
	source, err := objects.Read(ctx, object.Target{Bucket: testBucket, Key: "source", Judge: objects.NewJudge(ctx)})
	b.registry.check(err)
	for number := range layout.PartNumber(2) {
		part, _, err := objects.UploadPartCopy(ctx, stale, number, source, "", nil)
		if b.registry.check(err); !part.Sealed() {
			t.Errorf("part %d is not encrypted", number)
		}
	}
	_, err = objects.UploadPart(ctx, stale, 2, object.Payload{Body: strings.NewReader("last"), Size: 4})
	b.registry.check(err)
	parts := []metadata.CompletePart{{Number: 0}, {Number: 1}, {Number: 2}}
	_, err = objects.Complete(ctx, metadata.CompleteUpload{UploadRef: stale.UploadRef, Parts: parts})
	b.registry.check(err)
	b.wantEncrypted("k", text+text+"last")
}

func TestEncryptingAPartKeepsOneThatIsSentAgainMeanwhile(t *testing.T) {
	source := strings.Repeat("s", 4<<20)
	for api, complete := range map[string]func(last string) apiRequest{
		"S3": func(last string) apiRequest {
			const part = "<Part><PartNumber>%d</PartNumber><ETag>%x</ETag></Part>"
			return byS3("POST", "/mybucket/k?uploadId=UPLOAD", fmt.Sprintf("<CompleteMultipartUpload>"+part+part+"</CompleteMultipartUpload>",
				1, md5.Sum([]byte(source)), 2, md5.Sum([]byte(last))))
		},
		"QingStor": func(last string) apiRequest {
			return byQingStor("POST", "/mybucket/k?upload_id=UPLOAD",
				fmt.Sprintf(`{"object_parts":[{"part_number":1},{"part_number":2,"etag":"%x"}]}`, md5.Sum([]byte(last))))
		},
	} {
		t.Run(api, func(t *testing.T) {
			b := newBothAPIs(t)
			b.must(testKey, byS3("PUT", "/mybucket", ""), byS3("PUT", "/mybucket/source", source, encrypted))
			of := b.startUpload(testKey, byS3("POST", "/mybucket/k?uploads", ""))
			sendLast := func(text string) { b.must(testKey, of(byS3("PUT", "/mybucket/k?uploadId=UPLOAD&partNumber=2", text))) }
			sendLast("old")
			b.must(testKey, of(byS3("PUT", "/mybucket/k?uploadId=UPLOAD&partNumber=1", "", "X-Amz-Copy-Source: /mybucket/source")))
			b.registry.afterParts.Store(new(func() { sendLast("new") }))
			if w := b.send(testKey, of(complete("old"))); w.Code != 400 {
				t.Fatalf("completing with the replaced part = %d %s", w.Code, w.Body)
			}
			b.must(testKey, of(complete("new")))
			b.wantEncrypted("k", source+"new")
		})
	}
}

func TestACopiedPartIsRefusedUntilTheUploadCanBeEncrypted(t *testing.T) {
	b := newBothAPIsOn(t, newTestStoreAt(t, metadata.Version11))
	b.must(testKey, byS3("PUT", "/mybucket", ""), byS3("PUT", "/mybucket/source", "secret", encrypted), byS3("PUT", "/mybucket/plain", "x"))
	const target = "/mybucket/k?uploadId=UPLOAD&partNumber=1"
	copyPart := byS3("PUT", target, "", "X-Amz-Copy-Source: /mybucket/source")
	of := b.startUpload(testKey, byS3("POST", "/mybucket/k?uploads", ""))
	for _, r := range []apiRequest{
		copyPart, byQingStor("PUT", "/mybucket/k?upload_id=UPLOAD&part_number=1", "", "X-QS-Copy-Source: /mybucket/source"),
	} {
		if w := b.send(testKey, of(r)); w.Code != 503 || !strings.Contains(w.Body.String(), "--sse") {
			t.Errorf("%s = %d %s", r.target, w.Code, w.Body)
		}
	}
	b.must(testKey, of(byS3("PUT", target, "", "X-Amz-Copy-Source: /mybucket/plain")))
	b.must(testKey, b.startUpload(testKey, byS3("POST", "/mybucket/k?uploads", "", encrypted))(copyPart))
}

func TestASavedImageInheritsEncryption(t *testing.T) {
	b := newBothAPIs(t)
	b.must(testKey, byS3("PUT", "/mybucket", ""),
		byS3("PUT", "/mybucket/secret", aPicture(t, 8, 8), encrypted), byS3("PUT", "/mybucket/plain", aPicture(t, 40, 30)))
	stamp := "watermark_image:u_" + base64.RawStdEncoding.EncodeToString([]byte("http://qs.test/mybucket/secret"))
	for source, action := range map[string]string{"secret": "resize:w_4", "plain": stamp} {
		b.must(testKey, byQingStor("GET", "/mybucket/"+source+"?image&action="+url.QueryEscape(action+"|save:b_mybucket,k_of-"+source), ""))
		b.wantEncrypted("of-"+source, "")
	}
}
