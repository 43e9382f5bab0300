package console

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

const accessMarkup = `<img src=x onerror=alert(1)>"'&amp;`

func TestAccessViews(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startSite(t, 1)
	s.s3("PUT", "/photos", "")
	s.s3("PUT", "/photos/2030/cat.jpg", "meow")
	s.s3("PUT", "/photos/private.txt", "hidden")
	b.signIn(s.console(1)+"#/access", rootKey)

	b.run("read-only key", func(b *browser) { accessReadOnlyKey(b, s) })
	b.run("key that cannot work", accessKeyWarnings)
	b.run("policy, group, user and explain", func(b *browser) { accessGrant(b, s) })
	b.run("hostile names and long lists", func(b *browser) { accessLists(b, s) })
	b.run("fewer permissions", func(b *browser) { accessLimited(b, s) })
}

// accessCreatedKey reads a new key from the client settings in its dialog, and closes it.
func (b *browser) accessCreatedKey() accessKey {
	b.t.Helper()
	settings := b.copied(func() { b.click("Copy settings") })
	m := regexp.MustCompile(`(?s)AWS_ENDPOINT_URL=http://.*AWS_ACCESS_KEY_ID=(\S+)\nexport AWS_SECRET_ACCESS_KEY=(\S+)$`).FindStringSubmatch(settings)
	if m == nil {
		b.t.Fatalf("client settings: %s", settings)
	}
	b.accessConfirm("Done")
	b.awaitNoText(m[2])
	return accessKey{m[1], m[2]}
}

// accessConfirm submits the open dialog and waits until the page shows the result.
func (b *browser) accessConfirm(button string) {
	b.t.Helper()
	b.await("!!document.querySelector('dialog[open]')")
	b.click(button)
	b.await("!document.querySelector('dialog, [aria-busy=true]')")
}

// accessAwaitStatus allows for the second that a change of permissions may take.
func (b *browser) accessAwaitStatus(s *site, status int, key accessKey, method, target string) {
	b.t.Helper()
	var r response
	b.until(func() bool { r = s.s3As(key, method, target, ""); return r.Status == status },
		func() string { return fmt.Sprintf("%s %s: %d %s; want %d", method, target, r.Status, r.Body, status) })
}

func accessReadOnlyKey(b *browser, s *site) {
	b.click("Create key")
	b.fill("Description", "Photo gallery")
	b.choose("Permissions", "Read-only")
	b.click("Create key")
	b.awaitText("Enter a bucket.")
	b.fill("Bucket", "photos")
	b.fill("Prefix", "2030/")
	b.choose("Expires", "On a date…")
	b.choose("Date and time", "2099-06-15T12:00")
	b.checkView("access-key-create")
	b.click("Create key")
	b.awaitText("It cannot be shown again.")
	b.checkView("access-key-secret")
	key := b.accessCreatedKey()
	b.awaitText("photos/2030/", "15 Jun 2099")
	b.checkView("access-keys")

	if r := s.s3As(key, "GET", "/photos/2030/cat.jpg", ""); r.Body != "meow" {
		b.t.Errorf("the key cannot read: %d %s", r.Status, r.Body)
	}
	for _, request := range []string{"PUT /photos/2030/cat.jpg", "DELETE /photos/2030/cat.jpg", "GET /photos/private.txt"} {
		method, target, _ := strings.Cut(request, " ")
		if r := s.s3As(key, method, target, ""); r.Status != http.StatusForbidden {
			b.t.Errorf("%s: %d, want 403", request, r.Status)
		}
	}

	b.click(key.id)
	b.awaitText("s3:GetObject")
	b.checkView("access-key")
	b.click("Check a request")
	b.awaitText("Condition values")
	b.fill("Action", "s3:PutObject")
	b.fill("Object key", "2030/dog.jpg")
	b.click("Explain")
	b.awaitText("The key's scope does not allow s3:PutObject.")

	b.click("Keys")
	b.clickNear(key.id, "Disable")
	b.accessConfirm("Disable key")
	b.accessAwaitStatus(s, http.StatusForbidden, key, "GET", "/photos/2030/cat.jpg")
	b.click("Enable")
	b.accessAwaitStatus(s, http.StatusOK, key, "GET", "/photos/2030/cat.jpg")
	b.awaitNoText("Disabled")
	b.clickNear(key.id, "Delete")
	b.accessConfirm("Delete key")
	b.awaitNoText(key.id)
	b.accessAwaitStatus(s, http.StatusForbidden, key, "GET", "/photos/2030/cat.jpg")
}

func accessKeyWarnings(b *browser) {
	b.click("Create key")
	b.fill("Bucket", "fotos")
	b.fill("Prefix", "/<b>")
	b.click("Create key")
	b.awaitText("the bucket fotos does not exist", `start with "/<b>"`)
	key := b.accessCreatedKey()
	b.clickNear(key.id, "Delete")
	b.accessConfirm("Delete key")
	b.awaitNoText(key.id)
}

func accessGrant(b *browser, s *site) {
	b.goTo("#/access?tab=policies")
	b.click("Create policy")
	b.fill("Name", "readonly")
	b.click("Save policy")
	b.awaitText("already exists")
	b.fill("Name", "read-photos")
	b.fill("Policy document", "{")
	b.click("Save policy")
	b.awaitText("not valid JSON")
	document := `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:GetObject","s3:ListBucket*"],"Resource":"arn:aws:s3:::photos/*",` +
		`"Condition":{"StringNotLike":{"aws:Referer":"<a>&*"},"StringNotLike":{"aws:UserAgent":"bot, {x}"}}}]}`
	b.fill("Policy document", strings.Replace(document, "GetObject", "GetObjekt", 1))
	b.click("Save policy")
	b.awaitText(`"s3:GetObjekt" is not supported`)
	b.checkView("access-policy-edit")
	b.fill("Policy document", document)
	b.click("Save policy")
	b.awaitText("matches objects only")
	b.checkView("access-policy-warnings")
	b.accessConfirm("Done")
	b.click("Edit policy")
	b.click("Save policy")
	b.awaitText("Policy saved with warnings")
	b.accessConfirm("Done")
	if p, err := s.admin.Policy(b.t.Context(), "read-photos"); err != nil || string(p.Document) != document {
		b.t.Errorf("saving without a change stored %s, %v", p.Document, err)
	}

	b.click("Groups")
	b.awaitText("No groups yet")
	b.checkView("access-groups-empty")
	b.click("Create group")
	b.fill("Name", "designers")
	b.click("read-photos")
	b.accessConfirm("Create group")
	b.awaitText("Members")

	b.click("Users")
	b.click("Create user")
	b.fill("Name", "alice")
	b.checkView("access-user-create")
	b.accessConfirm("Create user")
	b.click("Create key")
	b.await("!!document.querySelector('dialog[open]')")
	b.click("Create key")
	alice := b.accessCreatedKey()
	b.accessAwaitStatus(s, http.StatusForbidden, alice, "GET", "/photos/private.txt")
	b.click("Add to group")
	b.choose("Group", "designers")
	b.accessConfirm("Add")
	b.accessAwaitStatus(s, http.StatusOK, alice, "GET", "/photos/private.txt")
	b.click("Attach policy")
	b.choose("Policy", "writeonly")
	b.accessConfirm("Attach")
	b.accessAwaitStatus(s, http.StatusOK, alice, "PUT", "/photos/new")
	b.awaitText("writeonly")
	b.checkView("access-user")
	b.click("Detach writeonly")
	b.accessConfirm("Detach")
	b.accessAwaitStatus(s, http.StatusForbidden, alice, "PUT", "/photos/new")

	b.goTo("#/access?tab=explain&user=usr-alice&action=s3:PutObject&bucket=photos&key=new")
	b.awaitText("Nothing allows s3:PutObject.", "Statement 1: other actions")
	b.checkView("access-explain")
	b.fill("Action", "s3:GetObject")
	b.press("Enter")
	b.awaitText(`Statement 1 of the identity policy "read-photos" allows s3:GetObject.`, "aws:UserAgent")
	b.click("read-photos")
	b.awaitText("designers")
	b.checkView("access-policy")
	b.click("designers")
	b.awaitText("Members")
	b.checkView("access-group")

	session := s.accessSignIn(alice)
	b.click("alice")
	b.click("Revoke sessions")
	b.accessConfirm("Revoke sessions")
	session.want(http.StatusUnauthorized, "GET /session", "")
	b.click("Disable user")
	b.accessConfirm("Disable user")
	b.accessAwaitStatus(s, http.StatusForbidden, alice, "GET", "/photos/private.txt")
	b.awaitText("Enable user")
	b.click("Delete user")
	b.await("!!document.querySelector('dialog[open]')")
	b.click("Delete user")
	b.awaitText("has access keys or buckets")
	b.checkView("access-user-delete")
	s.Must(s.admin.DeleteKey(b.t.Context(), alice.id))
	b.accessConfirm("Delete user")
	b.awaitText("Create user")
	b.awaitNoText("alice")

	b.goTo("#/access?tab=groups&name=designers")
	b.click("Delete group")
	b.accessConfirm("Delete group")
	b.awaitText("No groups yet")
	b.goTo("#/access?tab=policies&name=read-photos")
	b.click("Delete policy")
	b.accessConfirm("Delete policy")
	b.awaitText("4 policies")
	b.checkView("access-policies")
}

func accessLists(b *browser, s *site) {
	user, err := s.admin.AddUser(b.t.Context(), admin.UserRequest{ID: "usr-<b>&id=#", Name: accessMarkup + "\u202egpj.exe"})
	s.Must(err)
	scope := admin.BucketScope{Bucket: "photos", Prefix: accessMarkup + strings.Repeat("w", 200)}
	s.newKey(admin.KeyRequest{User: user.ID, BucketScope: scope, Description: accessMarkup})
	for i := range 60 {
		_, err := s.admin.AddUser(b.t.Context(), admin.UserRequest{Name: fmt.Sprintf("worker-%02d", i), Policies: []string{"readonly"}})
		s.Must(err)
	}
	shown := accessMarkup + `\u202egpj.exe`

	b.goTo("#/access?tab=keys")
	b.awaitText(shown, "photos/"+accessMarkup)
	b.checkView("access-keys-hostile")
	b.click("Users")
	b.awaitText("62 users", shown)
	b.awaitNoText("worker-59")
	b.checkView("access-users")
	b.click("Show more")
	b.awaitText("worker-59")
	b.fill("Filter users", "ONERROR")
	b.awaitText("1 of 62 users")
	b.click(shown)
	b.awaitText(user.ID)
	b.click("Check a request")
	b.fill("Bucket", "photos")
	b.fill("Object key", accessMarkup)
	b.click("Explain")
	b.awaitText("Nothing allows s3:GetObject.")
}

func accessLimited(b *browser, s *site) {
	own := s.accessUser("carol", "admin:ManageOwnKeys")
	b.signIn(s.console(1)+"#/access", own)
	b.awaitText(own.id, "1 key")
	b.click("Create key")
	b.await("!!document.querySelector('dialog[open]')")
	b.click("Create key")
	b.accessCreatedKey()
	b.awaitText("2 keys")
	b.goTo("#/access?tab=explain&action=s3:GetObject&bucket=photos&key=a+b")
	b.awaitText("partctl policy explain --key " + own.id + " -- s3:GetObject 'photos/a b'")

	b.signIn(s.console(1)+"#/access", s.newKey(admin.KeyRequest{BucketScope: admin.BucketScope{Bucket: "photos", Access: admin.ReadOnly}}))
	b.awaitText("a key that has a scope or an expiry")

	s.Must(s.admin.DetachPolicy(b.t.Context(), admin.Attachment{Policy: "admin", User: "usr-root"})) // as after an upgrade
	b.signIn(s.console(1)+"#/access", rootKey)
	b.awaitText("partctl policy attach admin --user usr-root")
	b.checkView("access-not-permitted")
}
