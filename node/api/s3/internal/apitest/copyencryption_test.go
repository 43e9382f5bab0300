package apitest

import "testing"

func TestAnUploadInheritsTheKMSKeyOfACopiedPart(t *testing.T) {
	s := newBucket(t)
	name := s.newKMSKey()
	s.must(putTo("source", "secret").kms(name), 200)
	id := decode[createdUpload](t, s.must(request{method: "POST", target: "/mybucket/moved?uploads"}, 200)).ID
	copied := s.must(putTo("moved?partNumber=1&uploadId="+id, "").copies("mybucket/source"), 200)
	s.wantKMSKey(copied, name)
	etag := decode[struct{ ETag string }](t, copied).ETag
	body := "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + etag + "</ETag></Part></CompleteMultipartUpload>"
	s.wantKMSKey(s.must(request{method: "POST", target: "/mybucket/moved?uploadId=" + id, body: body}, 200), name)
	s.readsKMS("moved", "secret", name)
}
