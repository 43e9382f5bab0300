package apitest

import (
	"crypto/md5"
	"encoding/base64"
	"regexp"
	"strings"
	"testing"
)

// Every document is accepted as it is, and refused with anything extra in any of its elements.
func TestSettingsDropNothing(t *testing.T) {
	s := newBucket(t)
	const tags = "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>"
	startTag, single := regexp.MustCompile(`<\w+>`), regexp.MustCompile(`<(Prefix|Status|Days|Key|ID|Payer|SSEAlgorithm|BlockPublicAcls)>[^<]*</\w+>`)
	for target, document := range map[string]string{
		"PUT /mybucket?lifecycle": "<LifecycleConfiguration><Rule><Filter><And><Prefix>a</Prefix><Tag><Key>k</Key><Value>v</Value></Tag></And></Filter>" +
			"<Status>Enabled</Status><Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>",
		"PUT /mybucket?cors": "<CORSConfiguration><CORSRule><ID>a</ID><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>",
		"PUT /mybucket?encryption": "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>" +
			"<BlockedEncryptionTypes><EncryptionType>NONE</EncryptionType></BlockedEncryptionTypes></Rule></ServerSideEncryptionConfiguration>",
		"PUT /mybucket?tagging":           tags,
		"PUT /mybucket/object?tagging":    tags,
		"PUT /mybucket?publicAccessBlock": "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>",
		"PUT /mybucket?versioning":        "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>",
		"PUT /mybucket?notification":      "<NotificationConfiguration></NotificationConfiguration>",
		"PUT /mybucket?requestPayment":    "<RequestPaymentConfiguration><Payer>BucketOwner</Payer></RequestPaymentConfiguration>",
		"PUT /created":                    "<CreateBucketConfiguration><LocationConstraint>eu</LocationConstraint></CreateBucketConfiguration>",
		"POST /mybucket?delete":           "<Delete><Object><Key>other</Key></Object></Delete>",
	} {
		send := func(body string) answer {
			method, path, _ := strings.Cut(target, " ")
			sum := md5.Sum([]byte(body))
			return s.do(request{method: method, target: path, body: body, header: []string{"Content-MD5: " + base64.StdEncoding.EncodeToString(sum[:])}})
		}
		bad := []string{document + document, "<Other/>"}
		for _, at := range startTag.FindAllStringIndex(document, -1) {
			before, after := document[:at[1]-1], document[at[1]:]
			bad = append(bad, before+"><Unknown/>"+after, before+` Prefix="a">`+after)
			if after[0] == '<' {
				bad = append(bad, before+">text"+after)
			}
		}
		for _, at := range single.FindAllStringIndex(document, -1) {
			bad = append(bad, document[:at[1]]+document[at[0]:])
		}
		for _, body := range bad {
			if a := send(body); a.code() != "MalformedXML" && a.code() != "NotImplemented" {
				t.Errorf("%s %s = %d %s", target, body, a.status, a.body)
			}
		}
		if a := send(document); a.status != 200 {
			t.Errorf("%s = %d %s", target, a.status, a.body)
		}
	}
}
