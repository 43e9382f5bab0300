package apitest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// manyRules returns a document with n rules, indented as clients send it. Each has a filter with three tags, and the given actions.
func manyRules(root string, n, prefixBytes int, actions string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, `
    <Rule>
        <ID>keep-the-exports-of-customer-%04d-for-the-agreed-time</ID>
        <Status>Enabled</Status>
        <Filter><And>
            <Prefix>%0*d/</Prefix>
            <Tag><Key>retention-class</Key><Value>standard</Value></Tag>
            <Tag><Key>customer</Key><Value>%[1]d</Value></Tag>
            <Tag><Key>environment</Key><Value>production</Value></Tag>
        </And></Filter>
        `, i, prefixBytes, i)
		b.WriteString(strings.ReplaceAll(actions, "NUMBER", fmt.Sprint(i+1)) + "\n    </Rule>")
	}
	return "<" + root + ">" + b.String() + "</" + root + ">"
}

func TestAThousandRulesFit(t *testing.T) {
	testtier.Gate(t)
	cluster := testcluster.Start(t, 1, layout.Scheme{})
	s := &server{t, cluster.S3(1).URL, cluster.Client(1)}
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	_, err := cluster.Admin(1).AddTarget(t.Context(), admin.TargetRequest{
		Name: "copies", Type: "s3", URL: &s.endpoint, Bucket: new("copies"),
		AccessKeyID: new(testKey), Secret: new(testSecret),
	})
	s.Must(err)
	s.must(request{method: "PUT", target: "/copies"}, 200)
	for _, c := range []struct{ target, root, actions string }{
		{"/bucket?lifecycle", "LifecycleConfiguration", "<Expiration><Days>NUMBER</Days></Expiration>" +
			"<NoncurrentVersionExpiration><NoncurrentDays>30</NoncurrentDays></NoncurrentVersionExpiration>"},
		{"/bucket?replication", "ReplicationConfiguration", "<Priority>NUMBER</Priority>" +
			"<DeleteMarkerReplication><Status>Disabled</Status></DeleteMarkerReplication>" +
			"<Destination><Bucket>arn:aws:s3:::copies</Bucket></Destination>"},
	} {
		put := func(n, prefixBytes int) request {
			return request{method: "PUT", target: c.target, body: manyRules(c.root, n, prefixBytes, c.actions)}
		}
		s.must(put(1000, 400), 200)
		s.must(put(1001, 10), 400)
		if a := s.must(put(1000, 1000), 400); !strings.Contains(a.body, "larger than") {
			t.Errorf("%s: %s", c.target, a.body)
		}
		stored := s.must(request{target: c.target}, 200).body
		if n := strings.Count(stored, "<Rule>"); n != 1000 || !strings.Contains(stored, fmt.Sprintf("<Prefix>%0400d/", 999)) {
			t.Errorf("%s has %d rules, or not the first ones", c.target, n)
		}
	}
	tags := []string{"X-Amz-Tagging: retention-class=standard&customer=999&environment=production"}
	key := fmt.Sprintf("/%0400d/key", 999)
	a := s.must(request{method: "PUT", target: "/bucket" + key, body: "data", header: tags}, 200)
	if expiration := a.header.Get("X-Amz-Expiration"); !strings.Contains(expiration, "customer-0999") {
		t.Errorf("the last lifecycle rule does not apply: %q", expiration)
	}
	cluster.Eventually("the last replication rule applies", func() bool { return s.do(request{target: "/copies" + key}).body == "data" })
}
