package console

import (
	"net/url"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// settingsMarkup would open an alert, and so fail the test, if a page took it for HTML.
const settingsMarkup = `<img src=x onerror=alert(1)>`

// settingsPage is the settings view of one bucket.
type settingsPage struct {
	*browser
	s      *site
	bucket string
}

func TestBucketSettings(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b := startBrowser(t)
	s := startSite(t, 1, func(c *node.Config) { c.Buckets = []string{"downloads:download"} })
	b.signIn(s.console(1), rootKey)
	for _, test := range []struct {
		bucket string
		run    func(settingsPage)
	}{
		{"usage", settingsPage.testUsage}, {"protection", settingsPage.testProtection}, {"deletion", settingsPage.testDeletion},
		{"public", settingsPage.testPublic}, {"policy", settingsPage.testPolicy}, {"cors", settingsPage.testCORS},
		{"website", settingsPage.testWebsiteRefusal},
		{"lifecycle", settingsPage.testLifecycle}, {"qingstor", settingsPage.testQingStor}, {"limited", settingsPage.testLimitedKey},
	} {
		b.run(test.bucket, func(b *browser) {
			s.s3("PUT", "/"+test.bucket, "")
			test.run(settingsPage{b, s, test.bucket})
		})
	}
}

func (p settingsPage) show(tab string) {
	p.t.Helper()
	p.open(p.s.console(1) + "#/settings?bucket=" + p.bucket + "&tab=" + tab)
	p.settle()
}

// settle waits until nothing is loading or saving, so that no control is about to move.
func (p settingsPage) settle() {
	p.t.Helper()
	p.await("!!document.querySelector('main h1') && !document.querySelector('dialog, .loading, [aria-busy=true]')")
}

// submit clicks a button, and waits for the result.
func (p settingsPage) submit(name string) {
	p.t.Helper()
	p.click(name)
	p.settle()
}

func (p settingsPage) stored(setting string) string {
	return p.s.s3As(rootKey, "GET", "/"+p.bucket+"?"+setting, "").Body
}

func (p settingsPage) store(setting, document string) {
	p.s.s3("PUT", "/"+p.bucket+"?"+setting, document)
}

// expect checks that S3 returns a setting with all these parts. It ignores white space.
func (p settingsPage) expect(setting string, parts ...string) {
	p.t.Helper()
	got, compact := p.stored(setting), strings.NewReplacer(" ", "", "\n", "").Replace
	for _, part := range parts {
		if !strings.Contains(compact(got), compact(part)) {
			p.t.Fatalf("%s lacks %s:\n%s", setting, part, got)
		}
	}
}

func (s *site) storeByQingStor(bucket, setting, document string) {
	s.T.Helper()
	resp, err := s.Client(1).Do(s.T.Context(), qsclient.Request{
		Method: "PUT", Bucket: bucket, Query: url.Values{setting: {""}}, Body: strings.NewReader(document), Size: int64(len(document)),
	})
	s.Must(err)
	defer resp.Body.Close()
	if resp.StatusCode != 200 {
		s.T.Fatalf("put %s: %s", setting, resp.Status)
	}
}

func (p settingsPage) testUsage() {
	p.store("versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	p.s.s3("PUT", "/usage/a", strings.Repeat("x", 1024))
	p.s.s3("PUT", "/usage/a", strings.Repeat("x", 2048))
	p.show("")
	p.awaitText("Objects 1 Size 2 KiB Old versions 1 1 KiB", "no quota")
	p.click("Set quota")
	p.fill("Size limit", "0")
	p.click("Save quota")
	p.awaitText("between 1 byte and")
	p.fill("Size limit", "3.5")
	p.choose("Unit", "KiB")
	p.fill("Object limit", "1e3")
	p.checkView("settings-quota")
	p.submit("Save quota")
	p.awaitText("3 KiB of 3.5 KiB", "2 of 1,000")
	p.checkView("settings-general")
	if r := p.s.s3As(rootKey, "PUT", "/usage/b", strings.Repeat("x", 513)); !strings.Contains(r.Body, "QuotaExceeded") {
		p.t.Errorf("a write beyond the quota: %d %s", r.Status, r.Body)
	}
	p.click("Edit quota")
	p.fill("Size limit", "")
	p.submit("Save quota")
	p.awaitNoText("Size quota")
	p.awaitText("2 of 1,000")
	p.s.s3("PUT", "/usage/b", strings.Repeat("x", 513))
}

func (p settingsPage) testProtection() {
	p.show("general")
	p.awaitText("It needs versioning")
	for _, step := range [][2]string{{"Enable versioning", "Enabled"}, {"Suspend versioning", "Suspended"}, {"Enable versioning", "Enabled"}} {
		p.click(step[0])
		p.submit(step[0])
		p.expect("versioning", "<Status>"+step[1])
	}
	p.click("Enable Object Lock")
	p.choose("Default retention", "Compliance")
	p.fill("Retention period", "2")
	p.choose("Unit", "Years")
	p.checkView("settings-lock")
	p.submit("Enable permanently")
	p.expect("object-lock", "<Mode>COMPLIANCE</Mode><Years>2</Years>")
	p.awaitText("locked for 2 years in compliance mode", "Object Lock keeps it enabled")
	p.click("Edit retention")
	p.choose("Default retention", "None")
	p.submit("Save retention")
	p.expect("object-lock", "Enabled</ObjectLockEnabled></ObjectLockConfiguration>")

	for _, step := range [][2]string{{"Enable encryption", "AES256"}, {"Disable encryption", ""}} {
		p.click(step[0])
		p.submit(step[0])
		if got := p.s.s3As(rootKey, "PUT", "/protection/a", "text").Header.Get("X-Amz-Server-Side-Encryption"); got != step[1] {
			p.t.Errorf("after %q, a new object has the encryption %q", step[0], got)
		}
	}
}

func (p settingsPage) testDeletion() {
	p.s.s3("PUT", "/deletion/a", "text")
	p.show("general")
	p.click("Delete bucket")
	p.fill("Type the bucket name", "deletio")
	p.click("Delete bucket")
	p.awaitText("does not match")
	p.fill("Type the bucket name", "deletion")
	p.click("Delete bucket")
	p.awaitText("The bucket is not empty")
	p.checkView("settings-delete")
	p.s.s3("DELETE", "/deletion/a", "")
	p.submit("Delete bucket")
	p.await("location.hash === '#/buckets'")
	p.expect("versioning", "NoSuchBucket")
	p.show("general")
	p.awaitText("Bucket not found")
}

// anonymous waits until exactly these keys, out of all, can be downloaded without a signature.
func (p settingsPage) anonymous(all []string, want ...string) {
	p.t.Helper()
	var got []string
	p.until(func() bool {
		got = nil
		for _, key := range all {
			if p.s.s3As(accessKey{}, "GET", objectPath(p.bucket, key), "").Status == 200 {
				got = append(got, key)
			}
		}
		return strings.Join(got, "\n") == strings.Join(want, "\n")
	}, func() string { return js("the public keys are %s, want %s", got, want) })
}

func (p settingsPage) testPublic() {
	const odd = `a*?${aws:userid}"` + settingsMarkup + "/"
	keys := []string{"img/1", odd + "1", "abcanonymous\"" + settingsMarkup + "/1", "secret/1"}
	for _, key := range keys {
		p.s.s3("PUT", objectPath(p.bucket, key), "text")
	}
	add := func(prefix string) {
		p.click("Add public access")
		p.fill("Prefix", prefix)
		p.submit("Make public")
	}
	p.show("public")
	p.awaitText("Private")
	p.checkView("settings-private")

	// The page has not seen this statement, and must keep it.
	const deny = `{"Sid":"Keep","Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::public/secret/*"}`
	p.store("policy", `{"Version":"2012-10-17","Id":"mine","Statement":`+deny+`}`)
	add("img/")
	add(odd)
	p.anonymous(keys, keys[0], keys[1])
	p.awaitText(odd, "1 other statement")
	p.checkView("settings-public")
	address := p.copied(func() { p.click("Copy the URL of " + odd) })
	if r := p.s.fetch("GET", address+"1", ""); r.Body != "text" {
		p.t.Errorf("GET %s1: %d %s", address, r.Status, r.Body)
	}
	p.click("Add public access")
	p.checkView("settings-make-public")
	p.click("The whole bucket")
	p.submit("Make public")
	p.anonymous(keys, keys[:3]...)

	p.click("Ignore public policies")
	p.click("Refuse new public policies")
	p.submit("Save")
	p.awaitText("public prefixes have no effect", "Private")
	p.expect("publicAccessBlock", "<BlockPublicAcls>false", "<IgnorePublicAcls>false", "<BlockPublicPolicy>true", "<RestrictPublicBuckets>true")
	p.anonymous(keys)
	p.click("Add public access")
	p.fill("Prefix", "more/")
	p.click("Make public")
	p.awaitText("a public policy is not allowed")
	p.submit("Cancel")
	p.s.s3("DELETE", "/public?publicAccessBlock", "")

	for _, name := range []string{"the whole bucket", odd, "img/"} {
		p.submit("Remove public access to " + name)
	}
	p.expect("policy", `"Id":"mine","Statement":[`+deny+`]}`)

	// JSON.parse would round this number.
	p.store("policy", `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::public/*",
		"Condition":{"NumericLessThan":{"aws:EpochTime":9007199254740993}}}]}`)
	p.reload()
	p.awaitText("cannot edit the bucket policy", "gives anonymous clients access")

	p.bucket = "downloads"
	if got := p.s.s3As(rootKey, "GET", "/downloads?policy", "").Header.Get("X-Partstore-Setting-Format"); got != "legacy" {
		p.t.Errorf("a policy in the old format has the format %q", got)
	}
	p.show("public")
	p.click("Remove public access to the whole bucket")
	p.awaitText("Private")
	p.expect("policy", "NoSuchBucketPolicy")
}

func (p settingsPage) testPolicy() {
	document := func(action string) string {
		return `{"Statement": [` + "\n" + `{"Effect":"Deny","Principal":"*","Action":"` + action + `","Resource":"arn:aws:s3:::policy/*"}]}`
	}
	p.show("policy")
	p.click("Insert example")
	p.checkView("settings-policy")
	for text, problem := range map[string]string{`{"Statement": [`: "not valid JSON", document(settingsMarkup): settingsMarkup} {
		p.fill("Policy", text)
		p.click("Save policy")
		p.await(js("document.querySelector('[role=alert]')?.innerText.includes(%s)", problem))
		if got := p.value("Policy"); got != text {
			p.t.Errorf("after an error the editor has %q, want %q", got, text)
		}
	}
	p.expect("policy", "NoSuchBucketPolicy")

	p.store("policy", document("s3:PutObject"))
	p.fill("Policy", document("s3:DeleteObject"))
	p.click("Save policy")
	p.awaitText("This setting has changed", "s3:PutObject")
	p.checkView("settings-conflict")
	p.submit("Cancel")
	p.expect("policy", "s3:PutObject")
	p.click("Save policy")
	p.submit("Overwrite")
	if got := p.stored("policy"); got != document("s3:DeleteObject") {
		p.t.Errorf("the stored policy is %s", got)
	}
	p.click("Remove policy")
	p.submit("Remove")
	p.expect("policy", "NoSuchBucketPolicy")
}

func (p settingsPage) testCORS() {
	p.show("cors")
	p.awaitText("No CORS rules")
	p.checkView("settings-cors-empty")
	p.click("Add rule")
	p.fill("Rule name", settingsMarkup)
	p.click("PUT")
	p.fill("Cache time", "0")
	for origin, problem := range map[string]string{"https://app.example.com/": "is not an origin", "https://*.*.example.com": "more than one wildcard"} {
		p.fill("Allowed origins", origin)
		p.click("Save rule")
		p.awaitText(problem)
	}
	p.fill("Allowed origins", "https://app.example.com\nhttps://*.example.org")
	p.checkView("settings-cors-rule")
	p.submit("Save rule")
	p.awaitText(settingsMarkup, "GET, HEAD, PUT")
	p.checkView("settings-cors")
	p.until(func() bool {
		return p.s.s3As(accessKey{}, "OPTIONS", "/cors/a", "", "Origin", "https://a.example.org", "Access-Control-Request-Method", "PUT").Status == 200
	}, func() string { return "the preflight request is refused" })

	before := p.stored("cors")
	p.click("Edit " + settingsMarkup)
	p.submit("Save rule")
	p.expect("cors", before, "<MaxAgeSeconds>0<")
	p.click("Delete " + settingsMarkup)
	p.submit("Delete rule")
	p.expect("cors", "NoSuchCORSConfiguration")
}

func (p settingsPage) testLifecycle() {
	const advanced = `<Rule><ID>tagged</ID><Filter><And><Prefix>a&#xD;&lt;b</Prefix><Tag><Key>k</Key><Value></Value></Tag></And></Filter>` +
		`<Status>Disabled</Status><Expiration><Date>2040-01-01T00:00:00Z</Date></Expiration></Rule>`
	const sizeHeader = "X-Amz-Transition-Default-Minimum-Object-Size"
	p.s.s3("PUT", "/lifecycle?lifecycle", "<LifecycleConfiguration>"+advanced+"</LifecycleConfiguration>", sizeHeader, "varies_by_storage_class")
	p.show("lifecycle")
	p.click("Add rule")
	p.click("Save rule")
	p.awaitText("The rule does nothing yet")
	p.fill("Delete objects after", "30")
	p.awaitText("deletes every object")
	p.checkView("settings-lifecycle-rule")
	p.fill("Prefix", "logs & "+settingsMarkup)
	p.fill("Delete old versions", "7")
	p.fill("Old versions to keep", "3")
	p.fill("Abort unfinished", "2")
	p.fill("Rule name", "tagged")
	p.click("Save rule")
	p.awaitText("Rule ID must be unique")
	p.fill("Rule name", "logs")
	p.submit("Save rule")
	p.expect("lifecycle", advanced, "<Prefix>logs &amp; &lt;img", "<Days>30<", "<NoncurrentDays>7<", "<NewerNoncurrentVersions>3<", "<DaysAfterInitiation>2<")
	if got := p.s.s3As(rootKey, "GET", "/lifecycle?lifecycle", "").Header.Get(sizeHeader); got != "varies_by_storage_class" {
		p.t.Errorf("%s is now %q", sizeHeader, got)
	}
	p.awaitText("logs & "+settingsMarkup, "Deleted after 7 days, except the newest 3", "edited as XML")
	p.checkView("settings-lifecycle")

	before := p.stored("lifecycle")
	p.click("Edit tagged")
	text := p.value("Rules (XML)")
	p.fill("Rules (XML)", text+"<")
	p.click("Save rules")
	p.await("!!document.querySelector('dialog [role=alert]')")
	p.checkView("settings-xml")
	p.fill("Rules (XML)", strings.Replace(text, "2040", "2041", 1))
	p.submit("Save rules")
	p.expect("lifecycle", strings.Replace(before, "2040", "2041", 1))

	p.awaitText("2041")
	p.click("Edit logs")
	p.click("Rule is enabled")
	p.submit("Save rule")
	p.expect("lifecycle", strings.NewReplacer("2040", "2041", "Enabled", "Disabled").Replace(before))
}

func (p settingsPage) testQingStor() {
	p.s.storeByQingStor(p.bucket, "policy", `{"statement":[{"id":"1","user":"*","action":"get_object","effect":"allow","resource":"qingstor/*"}]}`)
	p.s.storeByQingStor(p.bucket, "cors", `{"cors_rules":[{"allowed_origin":"http://a.example.com","allowed_methods":["GET"]}]}`)
	p.show("public")
	p.awaitText("Set with the QingStor API", "gives anonymous clients access")
	p.show("policy")
	p.fill("Policy", `{"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::qingstor/*"}}`)
	p.click("Save policy")
	p.awaitText("Replace the QingStor setting?")
	p.submit("Cancel")
	p.expect("policy", "was set with the QingStor API")

	p.show("cors")
	p.awaitText("Set with the QingStor API", "http://a.example.com")
	p.checkView("settings-qingstor")
	p.click("Edit Rule 1")
	p.click("PUT")
	p.click("Save rule")
	p.submit("Replace")
	p.expect("cors", "<AllowedMethod>PUT<", "http://a.example.com")
	p.awaitNoText("Set with the QingStor API")
}

func (p settingsPage) testLimitedKey() {
	key := p.s.newKey(admin.KeyRequest{BucketScope: admin.BucketScope{Bucket: p.bucket}})
	p.signIn(p.s.console(1)+"#/settings?bucket="+p.bucket, key)
	p.awaitText("Objects 0", "Only an administrator", "It needs versioning", "SSE-KMS. Access denied")
	p.checkView("settings-limited")
	p.click("Enable versioning")
	p.click("Enable versioning")
	p.await("/denied/i.test(document.querySelector('dialog [role=alert]')?.innerText)")
	if got := p.stored("versioning"); strings.Contains(got, "Enabled") {
		p.t.Error(got)
	}
}
