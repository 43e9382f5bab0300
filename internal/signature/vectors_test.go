package signature

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

const (
	testKey    = "AKIAIOSFODNN7EXAMPLE"
	testSecret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
	amazon     = "examplebucket.s3.amazonaws.com"
	local      = "127.0.0.1:9000"
	chunked    = "x-amz-decoded-content-length: "
)

var testTime = time.Date(2013, 5, 24, 0, 0, 0, 0, time.UTC)

// secretOf knows one access key.
func secretOf(id string) (string, bool, error) { return testSecret, id == testKey, nil }

func testVerifier(at time.Time) *Verifier {
	return &Verifier{Now: func() time.Time { return at }}
}

// vectors agree with the examples of Amazon's documents, and with what its Go SDK signs.
var vectors = []struct {
	name      string
	line      string // method and target
	host      string
	header    []string
	content   string // x-amz-content-sha256
	expires   int    // in seconds, of a presigned one
	signature string
}{
	{"A", "GET /test.txt", amazon, []string{"Range: bytes=0-9"}, emptySHA256, 0,
		"f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"},
	{"B", "PUT /test%24file.text", amazon, []string{"Date: Fri, 24 May 2013 00:00:00 GMT", "X-Amz-Storage-Class: REDUCED_REDUNDANCY"},
		"44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072", 0,
		"98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"},
	{"C", "GET /?lifecycle", amazon, nil, emptySHA256, 0,
		"fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"},
	{"D", "GET /?max-keys=2&prefix=J", amazon, nil, emptySHA256, 0,
		"34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"},
	{"E", "GET /test.txt", amazon, nil, UnsignedPayload, 86400,
		"aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404"},
	{"F", "PUT /mybucket/dir/%E4%B8%AD%E6%96%87%20a%2Bb%3Dc%26%28d%29~.bin", local, []string{"Content-Length: 5", "Content-Type: text/plain"},
		UnsignedPayload, 0, "32a7776f0b776a0c0c88b80bb21ce02ee83f37e4758cc68a2144bdbe9f92cf48"},
	{"G", "PUT /mybucket/large-object?partNumber=1&uploadId=4d26b37a469230619604ecdc0e314782&x-id=UploadPart", local, []string{"Content-Length: 5"},
		"2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824", 0,
		"b2527e869b91e56cd23b39302df2a87ff676b30f978eb1e7a626d6cc69ad27ad"},
	{"H", "POST /mybucket/large-object?uploads=", local, nil, emptySHA256, 0,
		"2af5879366ddab1119386c527941e085c92e12057d668040d80b9ec9736dc889"},
	{"I", "GET /mybucket?continuation-token=a%2Fb%3D%3D&delimiter=%2F&encoding-type=url&list-type=2&prefix=T%20%2B%C3%A9%2F&start-after=", local, nil,
		emptySHA256, 0, "c23a06d2e934e36f1ab33398ee4f4415697196de4f356f841626a2da566551b8"},
	{"J", "PUT /mybucket/copy", local,
		[]string{"X-Amz-Copy-Source: /mybucket/%E4%B8%AD%E6%96%87", "X-Amz-Meta-Note:   two   blanks  ", "X-Amz-Metadata-Directive: REPLACE"},
		emptySHA256, 0, "9b6252008a9980c5ad84e5ba179892e9820d5e02822d632b09f13aa6e4fc42ef"},
	{"K", "GET /mybucket//a/./b/../c", local, nil, emptySHA256, 0,
		"d098fbdafcf0683beb8f03729fcbae372c7a767be8cda839f9f9d149c36f1628"},
	{"L", "PUT /mybucket/up.bin", local, []string{"Content-Length: 5", "X-Amz-Meta-K: v"}, UnsignedPayload, 900,
		"6be3d553335e1d142481e8d1f69df019057087fd6ec59075d0ab3ee9920a9d5c"},
	{"M", "GET /mybucket/photo.jpg?response-content-type=video%2Fmp4%3B%20charset%3Dutf8&versionId=null", local, nil, UnsignedPayload, 604800,
		"0dec845d5eac58e02bfd7e53ac759514c04bb1839a318751653007acf1ec8542"},
	{"N", "PUT /examplebucket/chunkObject.txt", "s3.amazonaws.com",
		[]string{"Content-Encoding: aws-chunked", "Content-Length: 66824", chunked + "66560", "X-Amz-Storage-Class: REDUCED_REDUNDANCY"},
		SignedChunks, 0, "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9"},
	{"O", "PUT /examplebucket/chunkObject.txt", "s3.amazonaws.com",
		[]string{"Content-Encoding: aws-chunked", chunked + "66560", "X-Amz-Storage-Class: REDUCED_REDUNDANCY", "X-Amz-Trailer: x-amz-checksum-crc32c"},
		SignedChunksTrailer, 0, "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e"},
	{"P", "PUT /mybucket/t", "store.example",
		[]string{"Content-Encoding: aws-chunked", chunked + "5", "X-Amz-Sdk-Checksum-Algorithm: CRC32", "X-Amz-Trailer: x-amz-checksum-crc32"},
		UnsignedChunksTrailer, 0, "96352ab9f7ca1cee3070cdeea79c2214d534aadfec8f76ec18f0121e07298bbd"},
}

// signVector signs the request of a vector, and returns it as a server gets it.
func signVector(t testing.TB, i int) *http.Request {
	t.Helper()
	v := vectors[i]
	method, path, _ := strings.Cut(v.line, " ")
	r, err := http.NewRequest(method, "http://"+v.host+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range v.header {
		name, value, _ := strings.Cut(line, ":")
		r.Header.Set(name, value)
	}
	s := Signer{AccessKeyID: testKey, Secret: testSecret, Region: "us-east-1"}
	if v.name == "I" {
		s.Region = "eu-x"
	}
	if v.expires > 0 {
		s.Presign(r, time.Duration(v.expires)*time.Second, testTime)
	} else {
		s.Sign(r, v.content, testTime)
	}
	return arrive(t, r)
}

// arrive returns a request as a server reads it from the wire.
func arrive(t testing.TB, r *http.Request) *http.Request {
	t.Helper()
	var head strings.Builder
	fmt.Fprintf(&head, "%s %s HTTP/1.1\r\nHost: %s\r\n", r.Method, r.URL.RequestURI(), r.URL.Host)
	if err := r.Header.Write(&head); err != nil {
		t.Fatal(err)
	}
	got, err := http.ReadRequest(bufio.NewReader(strings.NewReader(head.String() + "\r\n")))
	if err != nil {
		t.Fatalf("%v in %s", err, head.String())
	}
	return got
}

func TestVectors(t *testing.T) {
	for i, tc := range vectors {
		t.Run(tc.name, func(t *testing.T) {
			r := signVector(t, i)
			signed := r.Header.Get("Authorization")
			if tc.expires > 0 {
				signed = r.RequestURI
			}
			if !strings.HasSuffix(signed, "Signature="+tc.signature) {
				t.Errorf("signed %s, want %s", signed, tc.signature)
			}
			got, err := testVerifier(testTime).Verify(r, "", secretOf)
			if err != nil || got.AccessKeyID != testKey {
				t.Errorf("Verify = %+v, %v", got, err)
			}
		})
	}
}

func TestSigningKey(t *testing.T) {
	const want = "dbb893acc010964918f1fd433add87c70e8b0db6be30c1fbeafefa5ec6ba8378"
	if key := newKey(testSecret, "20130524", "us-east-1", serviceS3); hex.EncodeToString(key[:]) != want {
		t.Errorf("key %x, want %s", key, want)
	}
}

func TestChains(t *testing.T) {
	a := strings.Repeat("a", 65536)
	tests := []struct {
		name   string
		vector int
		chunks []string
		end    string
	}{
		{"N", 13, []string{
			"ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
			"0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
			"b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9"}, ""},
		{"O", 14, []string{
			"b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2",
			"1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
			"2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992"},
			"d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435"},
	}
	for _, tc := range tests {
		signed, err := testVerifier(testTime).Verify(signVector(t, tc.vector), "", secretOf)
		if err != nil || !signed.Body.Chunked || signed.Body.Trailer != (tc.end != "") {
			t.Fatalf("%s: Verify = %+v, %v", tc.name, signed, err)
		}
		for i, data := range []string{a, a[:1024], ""} {
			if got := signed.Body.Chain.Chunk(sha256.Sum256([]byte(data))); string(got[:]) != tc.chunks[i] {
				t.Errorf("%s: chunk %d signed %s, want %s", tc.name, i, got, tc.chunks[i])
			}
		}
		if tc.end == "" {
			continue
		}
		if got := signed.Body.Chain.Trailer(sha256.Sum256([]byte("x-amz-checksum-crc32c:sOO8/Q==\n"))); string(got[:]) != tc.end {
			t.Errorf("%s: trailer signed %s, want %s", tc.name, got, tc.end)
		}
	}
}
