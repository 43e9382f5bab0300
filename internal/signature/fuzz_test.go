package signature

import (
	"bufio"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/frugal"
)

// FuzzVerify verifies arbitrary heads. None of them can be signed: the secret is not
// among the inputs, and the signatures there are belong to requests of the vectors.
func FuzzVerify(f *testing.F) {
	var known []string
	for i := range vectors {
		r := signVector(f, i)
		known = append(known, vectors[i].signature)
		f.Add(head(r))
	}
	for _, v := range vectors2 {
		f.Add(head(request2(f, v.method, v.target, v.signature)))
		known = append(known, v.signature)
	}
	f.Add("GET /?%&=&+%2 HTTP/1.1\r\nHost: h\r\nAuthorization: AWS4-HMAC-SHA256 ,,=\r\n\r\n")
	v := testVerifier(testTime)
	f.Fuzz(func(t *testing.T, text string) {
		r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(text)))
		if err != nil {
			return
		}
		frugal.Check(t, len(text), frugal.Base, func() { _, _ = v.Verify(r, "b", secretOf) })
		got, err := v.Verify(r, "", secretOf)
		if err != nil || got.AccessKeyID == "" {
			return
		}
		plain := decode(encode(text, ""))
		if !slices.ContainsFunc(known, func(signature string) bool { return strings.Contains(plain, signature) }) {
			t.Errorf("%q is signed by %s", text, got.AccessKeyID)
		}
	})
}

func head(r *http.Request) string {
	var b strings.Builder
	b.WriteString(r.Method + " " + r.RequestURI + " HTTP/1.1\r\nHost: " + r.Host + "\r\n")
	_ = r.Header.Write(&b)
	return b.String() + "\r\n"
}

func FuzzVerifyForm(f *testing.F) {
	signed := Signer{AccessKeyID: testKey, Secret: testSecret}.SignPolicy("e30=", testTime)
	f.Add("e30=", algorithm, signed["x-amz-credential"], signed["x-amz-date"], "00", "", "")
	f.Add("e30=", "", "", "", "", testKey, "AAAA")
	v := testVerifier(testTime)
	f.Fuzz(func(t *testing.T, policy, algorithm, credential, date, signature, id, signature2 string) {
		fields := map[string]string{"policy": policy, "x-amz-algorithm": algorithm, "x-amz-credential": credential, "x-amz-date": date,
			"x-amz-signature": signature, "awsaccesskeyid": id, "signature": signature2}
		size := 0
		for _, value := range fields {
			size += len(value)
		}
		frugal.Check(t, size, frugal.Base, func() {
			if got, err := v.VerifyForm(func(name string) string { return fields[name] }, secretOf); err == nil && got != "" {
				t.Errorf("%q is signed by %s", fields, got)
			}
		})
	})
}

func BenchmarkVerify(b *testing.B) {
	v := testVerifier(testTime)
	for _, i := range []int{0, 4, 6, 8} { // a plain GET, a presigned one, a part, a listing
		r := signVector(b, i)
		b.Run(vectors[i].name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := v.Verify(r, "", secretOf); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
