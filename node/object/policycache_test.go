package object

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/auth/policy"
)

// A policy is parsed only once while it is cached, a different document is parsed separately, and the cache stays
// within its size limit.
func TestPolicyCache(t *testing.T) {
	var known policyCache[policy.Policy]
	reads := 0
	read := func(document []byte) (policy.Policy, error) {
		reads++
		return policy.Policy{{Users: []string{string(document)}}}, nil
	}
	expect := func(document string, want int) {
		t.Helper()
		reads = 0
		for range 3 {
			if p, err := known.get([]byte(document), read); err != nil || p[0].Users[0] != document {
				t.Fatalf("%.20q: %v, %v", document, p, err)
			}
		}
		if reads != want {
			t.Errorf("%.20q was read %d times, want %d", document, reads, want)
		}
	}
	expect("one", 1)
	expect("one", 0)
	expect("another", 1)
	expect(strings.Repeat("x", maxParsedBytes/2), 3) // too large to cache, so it evicts nothing
	expect("one", 0)
	for i := range 20 {
		expect(fmt.Sprint(i)+strings.Repeat("x", maxParsedBytes/30), 1)
		if size := known.parsed.Size(); size > maxParsedBytes {
			t.Fatalf("%d bytes are cached", size)
		}
	}
}

func TestOneHundredLargePoliciesStayCached(t *testing.T) {
	var known policyCache[policy.Policy]
	reads := 0
	read := func(document []byte) (policy.Policy, error) {
		reads++
		return policy.ParseIdentity(document)
	}
	for range 2 {
		for i := range 100 {
			statement := fmt.Sprintf(`{"Effect":"Deny","Action":"*","Resource":"arn:aws:s3:::b%d/x"}`, i)
			document := `{"Statement":[` + strings.Repeat(statement+",", 20<<10/(len(statement)+2)) + statement + `]}`
			if _, err := known.get([]byte(document), read); err != nil {
				t.Fatal(err)
			}
		}
	}
	if reads != 100 {
		t.Errorf("100 policies were parsed %d times", reads)
	}
}
