package apitest

import (
	"strings"
	"testing"
	"time"
)

const (
	lockedBucket = "X-Amz-Bucket-Object-Lock-Enabled: true"
	lockMode     = "X-Amz-Object-Lock-Mode: "
	lockUntil    = "X-Amz-Object-Lock-Retain-Until-Date: "
	lockHold     = "X-Amz-Object-Lock-Legal-Hold: "
	bypass       = "X-Amz-Bypass-Governance-Retention: True"

	governance = "GOVERNANCE"
	compliance = "COMPLIANCE"

	earlier = "2098-01-01T00:00:00.000Z"
	date    = "2099-01-01T00:00:00.500Z"
	later   = "2400-01-01T00:00:00.000Z" // beyond 64 bits of nanoseconds
	past    = "2020-01-01T00:00:00Z"

	lockEnabled = "<ObjectLockEnabled>Enabled</ObjectLockEnabled>"
)

func lockConfiguration(inner string) string {
	return "<ObjectLockConfiguration>" + inner + "</ObjectLockConfiguration>"
}

func defaultRetention(inner string) string {
	return lockConfiguration(lockEnabled + "<Rule><DefaultRetention>" + inner + "</DefaultRetention></Rule>")
}

func retentionOf(mode, until string) string {
	return "<Retention><Mode>" + mode + "</Mode><RetainUntilDate>" + until + "</RetainUntilDate></Retention>"
}

func holdOf(status string) string { return "<LegalHold><Status>" + status + "</Status></LegalHold>" }

// enableLock turns on versioning and object lock in the lab's bucket.
func (l *permissionLab) enableLock() {
	l.T.Helper()
	l.prepare(viaS3, setVersioning("Enabled"))
	l.prepare(viaS3, call("PUT", "?object-lock", lockConfiguration(lockEnabled)))
}

func TestObjectLock(t *testing.T) {
	inNewBuckets(t, map[string]func(*permissionLab){
		"new bucket":        checkLockedBucket,
		"configuration":     checkLockConfiguration,
		"without lock":      checkBucketWithoutLock,
		"bad input":         checkBadLocks,
		"governance":        checkGovernance,
		"compliance":        checkCompliance,
		"legal hold":        checkLegalHold,
		"default retention": checkDefaultRetention,
		"writes":            checkLockedWrites,
		"permissions":       checkLockPermissions,
		"conditions":        checkLockConditions,
		"unknown elements":  checkLockDocuments,
	})
}

func checkLockedBucket(l *permissionLab) {
	l.bucket += "-locked"
	l.steps(
		expects(call("PUT", "", "", "X-Amz-Bucket-Object-Lock-Enabled: yes"), 400, code("InvalidArgument")),
		expects(call("PUT", "", "", "X-Amz-Bucket-Object-Lock-Enabled: TRUE"), 200, ""),
		expects(call("GET", "?versioning", ""), 200, "<Status>Enabled<"),
		expects(call("GET", "?object-lock", ""), 200, lockEnabled+"</ObjectLockConfiguration>"),
		expects(setVersioning("Suspended"), 409, code("InvalidBucketState")),
		expects(setVersioning("Enabled"), 200, ""),
		expects(call("DELETE", "", ""), 204, ""),
		expects(call("PUT", "", "", "X-Amz-Bucket-Object-Lock-Enabled: false"), 200, ""),
		expects(call("GET", "?object-lock", ""), 404, code("ObjectLockConfigurationNotFoundError")),
	)
}

func checkLockConfiguration(l *permissionLab) {
	put := func(body string) request { return call("PUT", "?object-lock", body) }
	get, mode := call("GET", "?object-lock", ""), "<Mode>GOVERNANCE</Mode>"
	l.steps(
		expects(put(lockConfiguration(lockEnabled)), 409, code("InvalidBucketState")),
		expects(setVersioning("Suspended"), 200, ""),
		expects(put(lockConfiguration(lockEnabled)), 409, code("InvalidBucketState")),
		expects(setVersioning("Enabled"), 200, ""),
		expects(put(defaultRetention("<Mode>COMPLIANCE</Mode><Years>100</Years>")), 200, ""),
		expects(get, 200, "<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Years>100</Years></DefaultRetention></Rule>"),
		expects(put(defaultRetention(mode+"<Days>36500</Days>")), 200, ""),
	)
	for body, want := range map[string]string{
		lockConfiguration(""): "MalformedXML",
		lockConfiguration("<ObjectLockEnabled>Disabled</ObjectLockEnabled>"): "MalformedXML",
		lockConfiguration(lockEnabled + "<Rule/>"):                           "MalformedXML",
		defaultRetention(mode):                                               "MalformedXML",
		defaultRetention(mode + "<Days>1</Days><Years>1</Years>"):            "MalformedXML",
		defaultRetention(mode + "<Days>one</Days>"):                          "MalformedXML",
		defaultRetention("<Mode>governance</Mode><Days>1</Days>"):            "MalformedXML",
		defaultRetention("<Days>1</Days>"):                                   "MalformedXML",
		defaultRetention(mode + "<Days>0</Days>"):                            "InvalidRetentionPeriod",
		defaultRetention(mode + "<Days>36501</Days>"):                        "InvalidRetentionPeriod",
		defaultRetention(mode + "<Years>-1</Years>"):                         "InvalidRetentionPeriod",
		defaultRetention(mode + "<Years>101</Years>"):                        "InvalidRetentionPeriod",
	} {
		l.steps(expects(put(body), 400, code(want)))
	}
	l.steps(
		expects(put(defaultRetention(mode+"<DefaultEventHold><Days>1</Days></DefaultEventHold>")), 501, code("NotImplemented")),
		expects(get, 200, mode+"<Days>36500</Days></DefaultRetention>"),
		expects(put(lockConfiguration(lockEnabled)), 200, ""),
		expects(get, 200, lockEnabled+"</ObjectLockConfiguration>"),
	)
}

// lockedWrites returns each request that creates the key "new" or its upload, with lock headers.
func lockedWrites(header ...string) []request {
	fields := []string{"key", "new"}
	for _, line := range header {
		name, value, _ := strings.Cut(line, ": ")
		fields = append(fields, strings.ToLower(name), value)
	}
	return []request{
		call("PUT", "/new", "x", header...), formOf(fields...),
		call("PUT", "/new", "", header...).with(s3Source + "object"), call("POST", "/new?uploads", "", header...),
	}
}

func checkBucketWithoutLock(l *permissionLab) {
	l.prepare(viaS3, setVersioning("Enabled"))
	for _, r := range append(append(lockedWrites(lockMode+governance, lockUntil+date), lockedWrites(lockHold+"ON")...),
		call("GET", "/object?retention", ""), call("PUT", "/object?retention", retentionOf(governance, date)),
		call("GET", "/object?legal-hold", ""), call("PUT", "/object?legal-hold", holdOf("ON")),
		call("PUT", "/new", "x", lockedBucket),
	) {
		l.steps(expects(r, 400, code("InvalidRequest")))
	}
	l.steps(
		expects(call("HEAD", "/new", ""), 404, ""),
		expects(call("DELETE", "/object?versionId=null", "", bypass), 204, ""),
	)
}

func checkBadLocks(l *permissionLab) {
	l.enableLock()
	for _, header := range [][]string{
		{lockMode + governance}, {lockUntil + date}, {lockMode + "governance", lockUntil + date}, {lockHold + "on"},
		{lockMode + governance, lockUntil + past}, {lockMode + governance, lockUntil + "2099-01-01"},
		{lockMode + governance, lockUntil + "0001-01-01T00:00:00Z"}, {lockMode + governance, lockUntil + "9999-12-31T23:00:00-05:00"},
	} {
		for _, r := range lockedWrites(header...) {
			l.steps(expects(r, 400, code("InvalidArgument")))
		}
	}
	for _, r := range lockedWrites("X-Amz-Object-Lock-Event-Hold: ON") {
		l.steps(expects(r, 501, code("NotImplemented")))
	}
	retain := func(body string) request { return call("PUT", "/object?retention", body) }
	malformed, unset := code("MalformedXML"), code("NoSuchObjectLockConfiguration")
	l.steps(
		expects(retain(""), 400, malformed),
		expects(retain(retentionOf("governance", date)), 400, malformed),
		expects(retain(retentionOf(governance, "")), 400, malformed),
		expects(retain(retentionOf("", date)), 400, malformed),
		expects(retain(retentionOf(governance, "tomorrow")), 400, malformed),
		expects(retain(retentionOf(governance, past)), 400, code("InvalidArgument")),
		expects(retain("<Retention><EventHold>ON</EventHold></Retention>"), 501, code("NotImplemented")),
		expects(call("PUT", "/object?legal-hold", holdOf("abc")), 400, malformed),
		expects(call("PUT", "/object?legal-hold", "<LegalHold/>"), 400, malformed),
		expects(call("PUT", "/object?tagging", oneTag, lockHold+"ON"), 400, code("InvalidRequest")),
		expects(call("DELETE", "/object?versionId=null", "", "X-Amz-Bypass-Governance-Retention: 1"), 400, code("InvalidArgument")),
		expects(call("DELETE", "/object?retention", ""), 405, code("MethodNotAllowed")),
		expects(call("GET", "/object?retention", ""), 404, unset),
		expects(call("GET", "/object?legal-hold", ""), 404, unset),
		expects(call("GET", "/new?retention", ""), 404, code("NoSuchKey")),
		expects(call("GET", "/object?retention&versionId="+unknownID, ""), 404, code("NoSuchVersion")),
	)
}

// An element that would be dropped could be part of the protection that a client asks for.
func checkLockDocuments(l *permissionLab) {
	l.enableLock()
	for target, document := range map[string]string{
		"?object-lock":       defaultRetention("<Mode>GOVERNANCE</Mode><Days>1</Days>"),
		"/object?retention":  retentionOf(governance, date),
		"/object?legal-hold": holdOf("ON"),
	} {
		for i, b := range document[:len(document)-1] {
			if b == '>' {
				l.steps(expects(call("PUT", target, document[:i+1]+"<Unknown/>"+document[i+1:]), 400, code("MalformedXML")))
			}
		}
		l.steps(expects(call("PUT", target, strings.Replace(document, ">", ` xmlns="http://s3.amazonaws.com/doc/2006-03-01/">`, 1)), 200, ""))
	}
}

func checkGovernance(l *permissionLab) {
	l.enableLock()
	id := l.newVersion(call("PUT", "/object", "locked", lockMode+governance, lockUntil+"2099-01-01T02:00:00.5009999+02:00"))
	l.newVersion(call("PUT", "/object", "a lock protects the version, not the key"))
	marker := l.newVersion(call("DELETE", "/object", ""))
	retain := func(body string) request { return call("PUT", "/object?retention&versionId="+id, body) }
	get, remove, denied := call("GET", "/object?retention&versionId="+id, ""), call("DELETE", "/object?versionId="+id, ""), code("AccessDenied")
	l.steps(
		expects(call("HEAD", "/object?versionId="+id, ""), 200, "", lockMode+governance, lockUntil+date, lockHold),
		expects(call("GET", "/object?retention", ""), 405, code("MethodNotAllowed")),
		expects(call("PUT", "/object?legal-hold&versionId="+marker, holdOf("ON")), 405, code("MethodNotAllowed")),
		expects(remove, 403, "2099-01-01"),
		expects(deleteItems("object", id, "object", marker), 200, "</Deleted><Error><Key>object</Key><VersionId>"+id+"</VersionId>"+denied),
		expects(retain(retentionOf(governance, "2099-01-01T00:00:00Z")), 200, ""), // the same second
		expects(get, 200, "<Mode>GOVERNANCE</Mode><RetainUntilDate>"+date+"<"),
		expects(retain(retentionOf(governance, earlier)), 403, denied),
		expects(retain(retentionOf(compliance, date)), 403, denied),
		expects(retain("<Retention/>"), 403, denied),
		expects(retain(retentionOf(governance, later)), 200, "", versionID+id),
		expects(get, 200, later),
		expects(retain(retentionOf(governance, earlier)).with(bypass), 200, ""),
		expects(get, 200, earlier),
		expects(retain("<Retention/>").with(bypass), 200, ""),
		expects(get, 404, code("NoSuchObjectLockConfiguration")),
		expects(retain(retentionOf(governance, date)), 200, ""),
		expects(remove.with(bypass), 204, ""),
		expects(get, 404, code("NoSuchVersion")),
		expects(call("PUT", "/tagged?retention", retentionOf(governance, date)), 200, ""),
		expects(deleteItems("tagged", "null").with(bypass), 200, "<Deleted>"),
		expects(call("HEAD", "/tagged", ""), 404, ""),
	)
}

func checkCompliance(l *permissionLab) {
	l.enableLock()
	retain := func(body string) request { return call("PUT", "/object?retention", body, bypass) }
	denied := code("AccessDenied")
	l.steps(
		expects(retain(retentionOf(governance, date)), 200, ""),
		expects(retain(retentionOf(compliance, date)), 200, ""),
		expects(retain(retentionOf(governance, later)), 403, denied),
		expects(retain(retentionOf(compliance, earlier)), 403, denied),
		expects(retain("<Retention/>"), 403, denied),
		expects(call("DELETE", "/object?versionId=null", "", bypass), 403, denied),
		expects(deleteItems("object", "null").with(bypass), 200, denied),
		expects(retain(retentionOf(compliance, later)), 200, ""),
		expects(call("PUT", "/object?tagging", oneTag), 200, ""),
		expects(call("GET", "/object", ""), 200, "payload", lockMode+compliance, lockUntil+later),
	)
}

func checkLegalHold(l *permissionLab) {
	l.enableLock()
	remove := call("DELETE", "/object?versionId=null", "", bypass)
	l.steps(
		expects(call("PUT", "/object?legal-hold", holdOf("ON")), 200, ""),
		expects(call("GET", "/object?legal-hold", ""), 200, "<Status>ON<"),
		expects(call("HEAD", "/object", ""), 200, "", lockHold+"ON", lockMode),
		expects(remove, 403, "legal hold"),
		expects(call("PUT", "/object?legal-hold&versionId=null", holdOf("OFF")), 200, ""),
		expects(call("GET", "/object?legal-hold", ""), 200, "<Status>OFF<"),
		expects(remove, 204, ""),
	)
}

func checkDefaultRetention(l *permissionLab) {
	l.prepare(viaS3, setVersioning("Enabled"))
	l.prepare(viaS3, call("PUT", "?object-lock", defaultRetention("<Mode>COMPLIANCE</Mode><Days>2</Days>")))
	l.newVersion(call("PUT", "/new", "x"))
	h := l.prepare(viaS3, call("HEAD", "/new", "")).header
	modified, err := time.Parse(time.RFC1123, h.Get("Last-Modified"))
	l.Must(err)
	until, err := time.Parse(time.RFC3339, h.Get("X-Amz-Object-Lock-Retain-Until-Date"))
	l.Must(err)
	if got := until.Sub(modified).Truncate(time.Second); got != 48*time.Hour || h.Get("X-Amz-Object-Lock-Mode") != compliance {
		l.T.Errorf("a new version is locked for %v: %v", got, h)
	}
	l.newVersion(call("PUT", "/own", "x", lockMode+governance, lockUntil+date))
	l.steps(
		expects(call("HEAD", "/own", ""), 200, "", lockMode+governance, lockUntil+date),
		expects(call("HEAD", "/object", ""), 200, "", lockMode),
		expects(call("DELETE", "/new?versionId="+l.newVersion(call("DELETE", "/new", "")), ""), 204, "", isMarker),
	)
}

func checkLockedWrites(l *permissionLab) {
	l.enableLock()
	lock := []string{lockMode + governance, lockUntil + date, lockHold + "ON"}
	locked := func(key, id string) step { return expects(call("HEAD", key+"?versionId="+id, ""), 200, "", lock...) }
	for _, r := range lockedWrites(lock...)[:3] {
		l.steps(locked("/new", l.newVersion(r)))
	}
	l.steps(locked("/object", l.newVersion(call("PUT", "/object", "", s3Source+"object").with(lock...))))
	l.newVersion(call("PUT", "/copy", "", s3Source+"new"))
	l.beginUpload(call("POST", "/upload?uploads", "", lock...))
	complete := call("POST", "/upload?uploadId=UPLOAD", completeOne)
	l.steps(
		expects(call("HEAD", "/copy", ""), 200, "", lockMode, lockUntil, lockHold),
		expects(call("PUT", s3Part, "x", lock...), 200, ""),
		expects(complete.with(lockMode+governance, lockUntil+later), 400, code("InvalidRequest")),
	)
	l.steps(locked("/upload", l.newVersion(complete.with(lock...))))
}

func checkLockPermissions(l *permissionLab) {
	l.enableLock()
	id := l.newVersion(call("PUT", "/object", "x", lockMode+governance, lockUntil+date, lockHold+"OFF"))
	head, remove, denied := call("HEAD", "/object", ""), call("DELETE", "/object?versionId="+id, "", bypass), code("AccessDenied")
	allow := func(actions ...string) { l.setPolicy(l.bucket, rules("Allow", l.user.id, actions...)...) }

	allow("GetObject:*", "GetObjectLegalHold:*", "DeleteObjectVersion:*", "PutObjectRetention:*")
	l.stepAs(l.user, expects(head, 200, "", lockMode, lockUntil, lockHold+"OFF"))
	l.stepAs(l.user, expects(remove, 403, denied))
	l.stepAs(l.user, expects(call("PUT", "/object?retention", "<Retention/>", bypass), 403, denied))
	l.stepAs(l.user, expects(call("DELETE", "/tagged?versionId=null", "", bypass), 204, "")) // not locked

	other := l.newVersion(call("PUT", "/other", "x", lockMode+governance, lockUntil+date))
	allow("GetObject:*", "GetObjectRetention:*", "DeleteObjectVersion:*", "BypassGovernanceRetention:other")
	l.stepAs(l.user, expects(head, 200, "", lockMode+governance, lockUntil+date, lockHold))
	l.stepAs(l.user, expects(deleteItems("object", id, "other", other).with(bypass), 200,
		"<Deleted><Key>other</Key><VersionId>"+other+"</VersionId></Deleted><Error><Key>object</Key>"))

	// A QingStor ACL lets its grantee write and add markers, but neither lock nor destroy.
	allow()
	l.prepare(viaQingStor, call("PUT", "?acl", `{"acl":[{"grantee":{"type":"user","id":"`+l.user.id+`"},"permission":"FULL_CONTROL"}]}`))
	l.stepAs(l.user, expects(call("DELETE", "/object", ""), 204, "", isMarker))
	for _, r := range append(lockedWrites(lockHold+"ON"), remove, call("DELETE", "/object?versionId=null", "")) {
		l.stepAs(l.user, expects(r, 403, denied))
	}
}

func checkLockConditions(l *permissionLab) {
	l.enableLock()
	for _, r := range lockedWrites(lockMode+compliance, lockUntil+date, lockHold+"ON") {
		l.expectValue(viaS3, r, "PutObject:*", "s3:object-lock-mode", compliance)
		l.expectValue(viaS3, r, "PutObject:*", "s3:object-lock-legal-hold", "ON")
	}
	retain := call("PUT", "/object?retention&versionId=null", retentionOf(governance, date))
	l.expectValue(viaS3, retain, "PutObjectRetention:*", "s3:object-lock-mode", governance)
	l.expectValue(viaS3, retain, "PutObjectRetention:*", "s3:versionid", "null")
	l.expectValue(viaS3, call("PUT", "/object?legal-hold", holdOf("OFF")), "PutObjectLegalHold:*", "s3:object-lock-legal-hold", "OFF")
	l.denyIf("PutObjectRetention:*", `"NumericGreaterThan":{"s3:object-lock-remaining-retention-days":"30"}`)
	l.expectDenied(viaS3, call("PUT", "/tagged?retention", retentionOf(governance, date)))
	l.expectSuccess(viaS3, call("PUT", "/tagged?retention", retentionOf(governance, time.Now().AddDate(0, 0, 7).Format(time.RFC3339))))
}

// Nodes cache a bucket's settings for a second. That must not refuse a client whose next request
// goes to another node.
func TestLockAppliesOnEveryNodeAtOnce(t *testing.T) {
	s := newBucket(t)
	other := &server{T: t, endpoint: "http://" + cluster.Addrs(3).S3}
	other.must(call("HEAD", "/object", ""), 200)
	s.must(setVersioning("Enabled"), 200)
	s.must(call("PUT", "?object-lock", lockConfiguration(lockEnabled)), 200)
	other.must(call("GET", "?object-lock", ""), 200)
	id := other.must(call("PUT", "/object", "x", lockMode+governance, lockUntil+date), 200).header.Get("X-Amz-Version-Id")
	other.must(call("GET", "/object?retention&versionId="+id, ""), 200)
	s.refuses(call("DELETE", "/object?versionId="+id, ""), 403, "AccessDenied")
	other.must(call("DELETE", "/object?versionId="+id, "", bypass), 204)
}
