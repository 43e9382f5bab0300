package apitest

import "testing"

func TestTheAddressOfAForwardedRequestIsUnknown(t *testing.T) {
	l := newPermissionLab(t)
	l.newBucket()
	direct, forwarded := call("GET", "/object", ""), call("GET", "/object", "", "X-Forwarded-For: 127.0.0.1")
	onlyDirect := func() {
		t.Helper()
		for _, api := range []bool{viaS3, viaQingStor} {
			l.expectSuccess(api, direct)
			l.expectDenied(api, forwarded)
		}
	}
	const here, elsewhere = `{"aws:SourceIp":"127.0.0.0/8"}`, `{"aws:SourceIp":"192.0.2.0/24"}`
	for holds, fails := range map[string]string{
		`"IpAddress":` + here:              `"IpAddress":` + elsewhere,
		`"NotIpAddress":` + elsewhere:      `"NotIpAddress":` + here,
		`"IpAddressIfExists":` + here:      `"ForAnyValue:NotIpAddress":` + here,
		`"ForAllValues:IpAddress":` + here: `"StringLike":{"aws:SourceIp":"192.*"}`,
		`"Null":{"aws:SourceIp":"false"}`:  `"Null":{"aws:SourceIp":"true"}`,
	} {
		l.setPolicy(l.bucket, rule("Allow", "*", "GetObject:*", holds))
		onlyDirect()
		l.setPolicy(l.bucket, rule("Allow", "*", "GetObject:*", ""), rule("Deny", "*", "GetObject:*", fails))
		onlyDirect()
	}
	l.setPolicy(l.bucket, rule("Allow", "*", "GetObject:*", ""),
		rule("Deny", "*", "GetObject:*", `"IpAddress":`+elsewhere+`,"StringEquals":{"aws:userid":"usr-other"}`))
	l.expectSuccess(viaS3, forwarded) // the rest of the condition still counts

	statement := func(effect, condition string) string {
		return `{"id":"` + effect + `","user":"*","action":"get_object","resource":"mybucket/*","effect":"` + effect +
			`","condition":{` + condition + `}}`
	}
	for _, statements := range []string{
		statement("allow", `"ip_address":{"source_ip":"127.0.0.0/8"}`),
		statement("allow", `"not_ip_address":{"source_ip":"192.0.2.0/24"}`),
		statement("deny", `"ip_address":{"source_ip":"192.0.2.0/24"}`) + "," + statement("allow", ""),
		statement("deny", `"not_ip_address":{"source_ip":"127.0.0.0/8"}`) + "," + statement("allow", ""),
	} {
		l.prepare(viaQingStor, call("PUT", "?policy", `{"statement":[`+statements+`]}`))
		onlyDirect()
	}
}
