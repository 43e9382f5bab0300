package console

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/transit/transittest"
)

func TestKMS(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, vault := startBrowser(t), transittest.New(t)
	s := startSite(t, 1, func(c *node.Config) { c.Vault = vault.Config() })
	b.signIn(s.console(1), rootKey)
	for _, part := range []struct {
		name string
		test func(*browser, *site)
	}{
		{"manage", kmsManage}, {"delete", kmsDelete}, {"long deletion", kmsLongDeletion}, {"bucket default", kmsBucketDefault},
		{"copies", kmsCopies}, {"outage", func(b *browser, s *site) { kmsOutage(b, s, vault) }}, {"hidden key", kmsHiddenKey},
	} {
		b.run(part.name, func(b *browser) {
			s.T = b.t
			defer func() { s.T = t }()
			part.test(b, s)
		})
	}
}

const kmsRoute = "#/access?tab=kms"

func (s *site) newKMSKey(name string) {
	s.T.Helper()
	_, err := admin.CreateKMSKey.Call(s.T.Context(), s.admin, admin.KMSKeyRequest{Name: name})
	s.Must(err)
}

func (s *site) kmsKey(name string) admin.KMSKey {
	s.T.Helper()
	key, err := admin.ShowKMSKey.Call(s.T.Context(), s.admin, name)
	s.Must(err)
	return key
}

func withKMSKey(id string, more ...string) []string {
	return append([]string{sse.AlgorithmHeader, "aws:kms", sse.KeyIDHeader, id}, more...)
}

// kmsDefault returns the encryption configuration of a bucket. options follow the default in its rule.
func kmsDefault(id, options string) string {
	return "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>" +
		id + "</KMSMasterKeyID></ApplyServerSideEncryptionByDefault>" + options + "</Rule></ServerSideEncryptionConfiguration>"
}

func (s *site) expectKMSKey(path, id string) {
	s.T.Helper()
	if got := s.s3As(rootKey, "GET", path, ""); got.Status != http.StatusOK || got.Header.Get(sse.KeyIDHeader) != id {
		s.T.Errorf("%s: status %d with the key %q, want %q", path, got.Status, got.Header.Get(sse.KeyIDHeader), id)
	}
}

func kmsManage(b *browser, s *site) {
	s.newUser("alice")
	s.newUser("carol")
	_, err := s.admin.AddUser(b.t.Context(), admin.UserRequest{ID: "usr-markup", Name: accessMarkup})
	s.Must(err)
	b.goTo(kmsRoute)
	b.awaitText("No KMS keys yet")
	b.click("Create KMS key")
	b.fill("Name", "not a name")
	b.click("alice")
	b.click("usr-markup")
	b.click("Create KMS key")
	b.awaitText("KMS key name must have")
	b.fill("Name", "team/payroll")
	b.checkView("kms-create")
	b.accessConfirm("Create KMS key")
	b.awaitText("Stored in This cluster", "alice "+accessMarkup)

	b.click("Change access")
	b.click("alice")
	_, err = admin.ChangeKMSKey.Call(b.t.Context(), s.admin, admin.KMSKeyChange{Name: "team/payroll", Grant: []string{"usr-carol"}})
	s.Must(err)
	b.accessConfirm("Save access")
	if users := s.kmsKey("team/payroll").Users; !slices.Equal(users, []string{"usr-carol", "usr-markup"}) {
		b.t.Errorf("the users are %q", users)
	}

	s.bucketWith("payroll")
	s.s3("PUT", "/payroll?encryption", kmsDefault("team/payroll", ""))
	s.s3("PUT", "/payroll/march.txt", "salaries")
	b.click("Rotate")
	b.accessConfirm("Rotate KMS key")
	b.awaitText("Versions 2", "Last rotated", "Default for buckets payroll")
	b.checkView("kms-key")

	b.click("Disable")
	b.awaitText("become unreadable")
	b.accessConfirm("Disable KMS key")
	b.goTo(objectsRoute("payroll", "key", "march.txt"))
	b.awaitDetails("SSE-KMS with the key team/payroll", "The KMS key is disabled")
	b.goTo(kmsRoute)
	b.awaitText("This cluster carol "+accessMarkup+" 2 payroll Disabled", "1 KMS key")
	b.click("team/payroll")
	b.click("Enable")
	b.awaitText("Status Enabled")
	b.click("Change access")
	b.click("All users")
	b.accessConfirm("Save access")
	if key := s.kmsKey("team/payroll"); key.Access != admin.KMSAllUsers || len(key.Users) != 2 {
		b.t.Errorf("the key is %+v", key)
	}
	b.goTo(objectsRoute("payroll", "key", "march.txt"))
	b.awaitDetails("salaries")
}

func kmsDelete(b *browser, s *site) {
	s.newKMSKey("held")
	s.s3("PUT", "/legal", "", "X-Amz-Bucket-Object-Lock-Enabled", "true")
	s.s3("PUT", "/legal/a", "text", withKMSKey("held", "X-Amz-Object-Lock-Legal-Hold", "ON")...)
	b.goTo(kmsRoute + "&name=held")
	b.click("Delete")
	b.click("Delete KMS key")
	b.awaitText("No override allows this")
	b.awaitNoText("Delete and lose data")

	s.s3("PUT", "/legal/a?legal-hold", "<LegalHold><Status>OFF</Status></LegalHold>")
	b.click("Delete KMS key")
	b.awaitText("The KMS key is in use", "permanently unreadable")
	b.awaitNoText("--override")
	b.fill("Type the key name", "hold")
	b.click("Delete and lose data")
	b.awaitText("The name does not match")
	b.checkView("kms-delete")
	s.expectKMSKey("/legal/a", "held")
	b.fill("Type the key name", "held")
	b.click("Delete and lose data")
	b.await(js("location.hash === %s", kmsRoute))
	b.goTo(objectsRoute("legal", "key", "a"))
	b.awaitDetails("The KMS key does not exist")
}

// kmsLongDeletion replaces the first two responses with those of a scan that has not finished.
func kmsLongDeletion(b *browser, s *site) {
	s.newKMSKey("unused")
	b.goTo(kmsRoute + "&name=unused")
	defer b.reload()
	b.eval(`{
		const {open, send} = XMLHttpRequest.prototype;
		window.deletions = [];
		XMLHttpRequest.prototype.open = function (method, url) {
			this.nth = method === 'DELETE' && deletions.push(url.split('?')[1]);
			if (!this.nth || this.nth > 2) return open.call(this, method, url);
			Object.defineProperty(this, 'responseText', {value: '{"deleted": false, "checked": 200, "attempts": 1}'});
			open.call(this, 'GET', 'api/config');
		};
		XMLHttpRequest.prototype.send = function (body) {
			if (this.nth === 3) window.resume = () => send.call(this, body);
			else send.call(this, body);
		};
	}`)
	b.click("Delete")
	b.click("Delete KMS key")
	b.awaitText("400 versions and uploads so far")
	b.await("deletions.at(-1) === 'name=unused&allow_data_loss=false&attempts=1'")
	b.eval("resume()")
	b.await(js("location.hash === %s", kmsRoute))
	if _, err := admin.ShowKMSKey.Call(b.t.Context(), s.admin, "unused"); err == nil {
		b.t.Error("the key still exists")
	}
}

func kmsBucketDefault(b *browser, s *site) {
	const options = "<BucketKeyEnabled>true</BucketKeyEnabled><BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>"
	s.newKMSKey("first")
	s.newKMSKey("second")
	s.bucketWith("defaults")
	p := settingsPage{b, s, "defaults"}
	p.store("encryption", kmsDefault("alias/first", options))
	_, err := admin.GrantPublic.Call(b.t.Context(), s.admin, admin.PublicGrant{Bucket: "defaults"})
	s.Must(err)
	p.show("")
	p.awaitText("Enabled SSE-KMS with the key alias/first", "partctl kms grant first --public")
	p.click("Change encryption")
	p.checkView("kms-bucket-default")
	p.submit("Save encryption")
	p.expect("encryption", "aws:kms", ">alias/first<", options)

	p.click("Change encryption")
	p.fill("KMS key ID", "missing")
	p.click("Save encryption")
	p.awaitText("The KMS key does not exist")
	p.click("SSE-S3")
	p.submit("Save encryption")
	p.expect("encryption", "AES256</SSEAlgorithm></Apply", options)
	p.awaitText("Enabled SSE-S3")
	p.awaitNoText("A grant is missing")

	p.click("Disable encryption")
	p.submit("Disable encryption")
	p.expect("encryption", "<Rule>"+options)

	p.click("Enable encryption")
	p.click("SSE-KMS")
	p.fill("KMS key ID", " second ")
	p.submit("Enable encryption")
	p.expect("encryption", "aws:kms", ">second<", options)

	p.click("Change encryption")
	p.fill("KMS key ID", "")
	p.submit("Save encryption")
	p.awaitText("SSE-KMS with the default key")
}

// kmsCopy calls copy or copyInParts, and returns "copied" or the error.
func (b *browser) kmsCopy(inParts bool, from, to string) string {
	return b.eval(js(`import('./views/objects/copy.js').then(m => {
		const [source, target] = [%s, %s].map(path => path.split('/')).map(([, bucket, key]) => ({bucket, key}));
		return %s ? m.copyInParts(source, target, 5 << 20, {}) : m.copy(source, target, {});
	}).then(() => 'copied', error => error.message)`, from, to, inParts))
}

func kmsCopies(b *browser, s *site) {
	s.newKMSKey("own")
	s.newKMSKey("other")
	objectsVersionedBucket(s, "origin")
	s.s3("PUT", "/origin/a", "old", withKMSKey("own", sse.ContextHeader, "eyJhIjoiYiJ9")...)
	s.s3("PUT", "/origin/sse-s3", "text", sse.AlgorithmHeader, "AES256")
	for _, bucket := range []string{"to-plain", "to-s3", "to-kms", "to-strict"} {
		s.bucketWith(bucket)
	}
	s.s3("PUT", "/to-kms?encryption", kmsDefault("other", ""))
	s.s3("PUT", "/to-s3?encryption", strings.Replace(kmsDefault("", ""), "aws:kms", "AES256", 1))
	s.s3("PUT", "/to-strict?policy", `{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:PutObject",
		"Resource":"arn:aws:s3:::to-strict/whole","Condition":{"Null":{"s3:x-amz-server-side-encryption":"true"}}}]}`)
	for name, inParts := range map[string]bool{"whole": false, "parts": true} {
		for _, c := range []struct{ from, to, key string }{
			{"/origin/a", "/to-plain/", "own"}, {"/origin/a", "/to-s3/", "own"}, {"/origin/a", "/to-kms/", "own"},
			{"/origin/a", "/to-strict/", "own"}, {"/origin/sse-s3", "/to-kms/", "other"},
		} {
			if got := b.kmsCopy(inParts, c.from, c.to+name); got != "copied" {
				b.t.Fatalf("%s to %s: %s", c.from, c.to+name, got)
			}
			s.expectKMSKey(c.to+name, c.key)
		}
	}

	// No response shows the context. The server keeps it if the copy has no encryption headers.
	b.eval(`{
		const {setRequestHeader} = XMLHttpRequest.prototype;
		window.sent = [];
		XMLHttpRequest.prototype.setRequestHeader = function (name, value) { sent.push(name); setRequestHeader.call(this, name, value); };
	}`)
	b.kmsCopy(false, "/origin/a", "/origin/context")
	b.await("sent.includes('x-amz-copy-source') && !sent.includes('x-amz-server-side-encryption')")

	s.s3("PUT", "/origin?encryption", kmsDefault("other", ""))
	s.s3("PUT", "/origin/a", "newer")
	b.goTo(objectsRoute("origin", "key", "a"))
	b.awaitDetails("SSE-KMS with the key other")
	b.click("Restore this version")
	b.confirm("All other versions are kept", "Restore")
	b.awaitDetails("SSE-KMS with the key own")
	b.goTo(objectsRoute("origin"))
	b.chooseForRow("a", "Rename")
	b.fill("New name", "renamed")
	b.click("Rename")
	b.awaitText("Renamed 1 object")
	b.chooseForRow("renamed", "Move")
	b.fill("Bucket", "to-s3")
	b.click("Move")
	b.awaitText("Moved 1 object")
	s.expectKMSKey("/to-s3/renamed", "own")
}

func kmsOutage(b *browser, s *site, vault *transittest.Server) {
	vault.CreateKey("master")
	b.goTo(kmsRoute)
	b.click("Create KMS key")
	b.fill("Name", "external")
	b.fill("Transit key", "master")
	b.accessConfirm("Create KMS key")
	b.awaitText("Vault or OpenBao: transit/master")
	s.bucketWith("outage")
	s.s3("PUT", "/outage/a", "text", withKMSKey("external")...)
	vault.SetDown(true)
	defer vault.SetDown(false)
	b.accessAwaitStatus(s, http.StatusServiceUnavailable, rootKey, "GET", "/outage/a")
	b.goTo(objectsRoute("outage", "key", "a"))
	b.awaitDetails("Temporarily unavailable", "The KMS key cannot be decrypted", "SSE-KMS with the key external")
	b.goTo(kmsRoute)
	b.awaitText("Unavailable", s.kmsKey("external").Problem)
	b.checkView("kms-list")
}

// kmsHiddenKey signs in as a user who may read and write an object, but may not use its key.
func kmsHiddenKey(b *browser, s *site) {
	s.newKMSKey("private")
	s.bucketWith("hidden")
	s.s3("PUT", "/hidden/a", "text", withKMSKey("private")...)
	b.signIn(s.console(1)+objectsRoute("hidden", "key", "a"), s.newUser("bob", "readwrite"))
	const reason = "not allowed to use the KMS key"
	b.awaitDetails("SSE-KMS with a key that you may not use", reason)
	for _, inParts := range []bool{false, true} {
		if got := b.kmsCopy(inParts, "/hidden/a", "/hidden/b"); !strings.Contains(got, reason) {
			b.t.Errorf("copy, in parts %t: %s", inParts, got)
		}
	}
	s.expectBucket("hidden", "a=text")
	b.goTo(kmsRoute)
	b.awaitText("You cannot manage KMS keys")
}
