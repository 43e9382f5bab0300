package policy

import (
	"testing"

	"github.com/partstore/partstore/metadata"
)

func TestOnlyMinIOVersionChangesBucketRules(t *testing.T) {
	const (
		onB    = `{"Effect":"Allow","Resource":"arn:aws:s3:::b","Action":`
		allBut = `{"Effect":"Allow","Resource":"*","Action":"s3:*"},{"Effect":"Deny","Resource":"arn:aws:s3:::b","Action":`
	)
	type result struct{ shown, head bool } // head is the second check, after that of s3:ListBucket
	for statements, want := range map[string][2]result{
		onB + `"s3:GetBucketLocation"}`: {{true, true}, {true, false}},
		onB + `"s3:HeadBucket"}`:        {{false, false}, {false, true}},
		onB + `"s3:ListAllMyBuckets"}`:  {{true, false}, {false, false}},
		allBut + `"s3:*"}`:              {{false, false}, {true, false}},
		allBut + `"s3:ListBucket"}`:     {{true, false}, {true, true}},

		onB + `"s3:*","Condition":{"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}}}`: {{true, false}, {false, false}},
		onB + `"s3:ListBucket","Condition":{"StringEquals":{"s3:prefix":""}}}`:  {{true, false}, {true, false}},
	} {
		for i, version := range []string{"2012-10-17", MinIOVersion} {
			p, err := ParseIdentity([]byte(`{"Version":"` + version + `","Statement":[` + statements + `]}`))
			if err != nil || (p.Since() == metadata.Version8) != (version == MinIOVersion) {
				t.Fatalf("%s %s: since %d, %v", version, statements, p.Since(), err)
			}
			e, who := NewEffort(), Subject{User: "usr-a", Identity: &Identity{Policies: []NamedPolicy{{Policy: p}}}}
			r, err := p.Ruling(e, who, HeadBucket.Need(), metadata.Bucket{Name: "b"}, false)
			if err != nil {
				t.Fatal(err)
			}
			d, err := r.Decide(e, "", nil)
			if got := (result{who.Sees(e, "b", false), d.Verdict == Allow}); err != nil || got != want[i] {
				t.Errorf("%s %s: %+v, %v; want %+v", version, statements, got, err, want[i])
			}
		}
	}
}
