package s3

import (
	"encoding/json"
	"encoding/xml"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/internal/test/frugal"
)

// frugalXML is what the elements of a document may take besides, however small they are.
const frugalXML = 8 << 20

// FuzzSettings reads arbitrary documents as every setting. What is kept is read again.
func FuzzSettings(f *testing.F) {
	f.Add([]byte(`<CORSConfiguration xmlns="x"><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>`))
	f.Add([]byte("<LifecycleConfiguration><Rule><Filter><And><Prefix/><ObjectSizeLessThan>9</ObjectSizeLessThan></And></Filter><Status>Enabled</Status><Expiration><Date>2030-01-01</Date></Expiration></Rule></LifecycleConfiguration>"))
	f.Add([]byte("<Tagging><TagSet><Tag><Key>k</Key></Tag></TagSet></Tagging>"))
	f.Add([]byte("<Tagging>" + strings.Repeat("<TagSet>", 1000)))
	f.Fuzz(func(t *testing.T, document []byte) {
		var cors corsDocument
		var rules lifecycle
		var tags tagging
		frugal.Check(t, 3*len(document), frugalXML, func() {
			cors, rules, tags = corsDocument{}, lifecycle{}, tagging{}
			if parseStrictXML(document, maxSettingElements, &cors) == nil {
				for _, r := range cors.Rules {
					_ = r.wrong()
				}
			}
			if parseStrictXML(document, maxSettingElements, &rules) == nil && rules.check() == nil {
				_ = rules.read()
			}
			if parseStrictXML(document, maxSettingElements, &tags) == nil {
				_ = checkTags(tags.Tags, maxBucketTags)
			}
		})
		if rules.check() != nil {
			return
		}
		kept, err := xml.Marshal(rules)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := (Settings{}).Lifecycle(marked(kept)); err != nil || !slices.Equal(again, rules.read()) {
			t.Fatalf("%q is stored as %s: %v", document, kept, err)
		}
	})
}

func FuzzParseBodies(f *testing.F) {
	f.Add([]byte("<CompleteMultipartUpload><Part><ETag>&quot;f4c9385f1902f7334b00b9b4ecd164de&quot;</ETag><PartNumber>1</PartNumber></Part></CompleteMultipartUpload>"))
	f.Add([]byte("<CompleteMultipartUpload><Part><ETag>f4c9385f1902f7334b00b9b4ecd164de</ETag><PartNumber>1</PartNumber><ChecksumCRC32>NhCmhg==</ChecksumCRC32></Part></CompleteMultipartUpload>"))
	f.Add([]byte("<a>" + strings.Repeat("<Part/>", 1000) + "</a>"))
	f.Fuzz(func(t *testing.T, document []byte) {
		frugal.Check(t, 2*len(document), frugalXML, func() {
			_, _, _ = parseComplete(document)
			_, _ = words(document)
		})
	})
}

func FuzzPostForm(f *testing.F) {
	f.Add("--XX\r\nContent-Disposition: form-data; name=\"key\"\r\n\r\n${filename}\r\n--XX\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a\"\r\n\r\n\r\n--XX--", "ZQ==")
	f.Add("", "eyJleHBpcmF0aW9uIjoiMjAxMy0wNS0yNFQxMjowMDowMC4wMDBaIiwiY29uZGl0aW9ucyI6W3siYSI6ImIifSxbImVxIiwiJGMiLCJkIl1dfQ==")
	f.Fuzz(func(t *testing.T, body, policy string) {
		frugal.Check(t, len(body)+len(policy), 1<<20, func() {
			if p, err := readFormPolicy(policy); err == nil {
				_ = p.check(map[string]string{"a": "b"})
			}
			form, err := front.ReadForm("multipart/form-data; boundary=XX", strings.NewReader(body), nil)
			if err != nil {
				return
			}
			if key, err := formKey(form); err == nil && checkKey(key) != nil {
				t.Fatalf("key %q", key)
			}
			_ = formHeader(http.Header{"Content-Type": {""}}, form)
		})
	})
}

// Members of one name are all heard.
func TestMembers(t *testing.T) {
	var heard []string
	err := strictjson.Members([]byte(`{"a":1,"a":{"b":2}}`), func(name string, value json.RawMessage) error {
		heard = append(heard, name+string(value))
		return nil
	})
	if err != nil || strings.Join(heard, " ") != `a1 a{"b":2}` {
		t.Errorf("heard %q, %v", heard, err)
	}
}
