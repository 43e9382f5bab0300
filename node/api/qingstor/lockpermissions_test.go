package qingstor

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// A policy can grant each lock action separately, and limit the mode and the period.
func TestPoliciesOnLocks(t *testing.T) {
	b := newBothAPIs(t)
	b.registry.SetClock(func() time.Time { return testNow })
	b.must(testKey, byS3("PUT", "/mybucket", "", "X-Amz-Bucket-Object-Lock-Enabled: true"))
	grant := func(statements ...string) {
		const head = `{"Effect":"Allow","Principal":{"AWS":"usr-other"},"Resource":["arn:aws:s3:::mybucket","arn:aws:s3:::mybucket/*"],`
		b.must(testKey, byS3("PUT", "/mybucket?policy", `{"Statement":[`+head+strings.Join(statements, "},"+head)+`}]}`))
	}
	expect := func(allowed bool, requests ...apiRequest) {
		t.Helper()
		for _, r := range requests {
			if w := b.send(otherKey, r); allowed && w.Code >= 300 || !allowed && w.Code != 403 {
				t.Errorf("%s %s %v = %d %s, want allowed = %t", r.method, r.target, r.header, w.Code, w.Body, allowed)
			}
		}
	}
	writes := func(header ...string) []apiRequest {
		return []apiRequest{
			byS3("PUT", "/mybucket/k", "data", header...), byS3("POST", "/mybucket/k?uploads", "", header...),
			byS3("PUT", "/mybucket/copy", "", append(header, "X-Amz-Copy-Source: /mybucket/k")...),
		}
	}
	retained := func(mode string, period time.Duration) []apiRequest {
		until := testNow.Add(period).Format(time.RFC3339)
		return append(writes("X-Amz-Object-Lock-Mode: "+mode, "X-Amz-Object-Lock-Retain-Until-Date: "+until),
			byS3("PUT", "/mybucket/k?retention", fmt.Sprintf("<Retention><Mode>%s</Mode><RetainUntilDate>%s</RetainUntilDate></Retention>", mode, until)))
	}
	held := func(status string) []apiRequest {
		return append(writes("X-Amz-Object-Lock-Legal-Hold: "+status), byS3("PUT", "/mybucket/k?legal-hold", "<LegalHold><Status>"+status+"</Status></LegalHold>"))
	}
	const month, readWrite = 30 * 24 * time.Hour, `"Action":["s3:GetObject","s3:PutObject","s3:DeleteObjectVersion"]`
	settings := []apiRequest{byS3("GET", "/mybucket?versioning", ""), byQingStor("GET", "/mybucket?versioning", ""), byS3("GET", "/mybucket?object-lock", "")}

	grant(readWrite)
	expect(true, writes()...)
	expect(false, retained("GOVERNANCE", month)...)
	expect(false, held("ON")...)
	expect(false, settings...)

	grant(readWrite, `"Action":["s3:GetBucketVersioning","s3:GetBucketObjectLockConfiguration"]`,
		`"Action":"s3:PutObjectLegalHold","Condition":{"StringEquals":{"s3:object-lock-legal-hold":"ON"}}`,
		`"Action":"s3:PutObjectRetention","Condition":{"StringEquals":{"s3:object-lock-mode":"GOVERNANCE"},
			"NumericLessThanEquals":{"s3:object-lock-remaining-retention-days":"30"},
			"DateGreaterThan":{"s3:object-lock-retain-until-date":"`+testNow.Add(month/2).Format(time.RFC3339)+`"}}`)
	expect(true, settings...)
	expect(true, held("ON")...)
	expect(false, held("OFF")...)
	expect(false, retained("COMPLIANCE", month)...)
	expect(false, retained("GOVERNANCE", month+time.Second)...)
	expect(false, retained("GOVERNANCE", time.Hour)...)
	expect(true, retained("GOVERNANCE", month)...)

	bypass := byS3("DELETE", "/mybucket/k?versionId="+string(b.registry.stored("mybucket")["k"].VersionID), "", "X-Amz-Bypass-Governance-Retention: true")
	expect(false, bypass)
	grant(readWrite, `"Action":"s3:BypassGovernanceRetention"`)
	expect(true, bypass)
}
