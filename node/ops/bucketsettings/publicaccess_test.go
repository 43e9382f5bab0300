package bucketsettings

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/remote"
)

// account is a store whose bucket settings do not show whether it serves anonymous requests.
type account struct {
	server     string
	statements []string
	keys       []string // "by-acl" has a public ACL
	anonymous  int      // the status of anonymous requests
}

func (a account) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Server", a.server)
	query, key := r.URL.Query(), strings.TrimPrefix(r.URL.Path, "/b/")
	unsigned := r.Header.Get("Authorization")+r.Header.Get("X-Amz-Security-Token") == ""
	switch {
	case unsigned && a.anonymous != http.StatusOK && key != "by-acl":
		http.Error(w, "<Error><Code>AccessDenied</Code></Error>", a.anonymous)
	case query.Has("list-type"):
		fmt.Fprint(w, "<ListBucketResult>")
		for _, key := range a.keys {
			if strings.HasPrefix(key, query.Get("prefix")) {
				fmt.Fprintf(w, "<Contents><Key>%s</Key></Contents>", key)
			}
		}
		fmt.Fprint(w, "</ListBucketResult>")
	case query.Has("acl") && key == "by-acl":
		fmt.Fprint(w, "<AccessControlPolicy><URI>http://acs.amazonaws.com/groups/global/AllUsers</URI></AccessControlPolicy>")
	case len(query) == 0 && r.URL.Path != "/":
		w.Header().Set("ETag", `"1"`)
	default:
		withPolicy("", a.statements...).ServeHTTP(w, r)
	}
}

func (a account) read(t *testing.T, currentPolicy []byte) (Plan, error) {
	server := httptest.NewServer(a)
	t.Cleanup(server.Close)
	c, err := remote.New(remote.Config{Endpoint: server.URL, Bucket: "b", AccessKeyID: "id", Secret: "secret", SessionToken: "token"})
	if err != nil {
		t.Fatal(err)
	}
	current := map[metadata.Setting][]byte{metadata.SettingPolicy: currentPolicy}
	return Read(t.Context(), source.New(c, "cluster", "b"), Destination{
		Bucket: "b", Now: time.Now(), Current: func(name metadata.Setting) ([]byte, error) { return current[name], nil },
	})
}

func TestBlockPublicAccessOfAnAccount(t *testing.T) {
	const amazon, served, refused = "AmazonS3", http.StatusOK, http.StatusForbidden
	const listing = `{"Effect":"Allow","Principal":"*","Action":"s3:ListBucket","Resource":"arn:aws:s3:::b"}`
	edit, of := strings.NewReplacer, func(texts ...string) []string { return texts }
	when := func(condition string) string { return edit("]}", `],"Condition":`+condition+"}").Replace(allow) }
	office, referer := when(`{"IpAddress":{"aws:SourceIp":"192.0.2.0/24"}}`), when(`{"StringLike":{"aws:Referer":"https://a.test/*"}}`)
	for name, c := range map[string]struct {
		account
		public bool
	}{
		"blocked":                 {account{amazon, of(allow), of("a"), refused}, false},
		"blocked behind a proxy":  {account{"nginx", of(allow), of("a"), refused}, false},
		"not blocked":             {account{amazon, of(allow), of("a"), served}, true},
		"a prefix":                {account{amazon, of(edit("b/*", "b/p/*.jpg").Replace(allow)), of("a", "p/a.jpg"), served}, true},
		"nothing in the prefix":   {account{amazon, of(edit("b/*", "b/p/*.jpg").Replace(allow)), of("a", "p/a"), served}, false},
		"empty":                   {account{amazon, of(allow), nil, refused}, false},
		"empty, with a listing":   {account{amazon, of(allow, listing), nil, served}, true},
		"a blocked listing":       {account{"nginx", of(listing), nil, refused}, false},
		"only uploads":            {account{amazon, of(edit("Get", "Put").Replace(allow)), of("a"), refused}, false},
		"served by an ACL":        {account{amazon, of(allow), of("by-acl", "c"), refused}, false},
		"fixed addresses":         {account{amazon, of(office), of("a"), refused}, true},
		"addresses and the world": {account{amazon, of(office, edit("Action", "NotAction").Replace(allow)), of("a"), refused}, false},
		"a condition":             {account{amazon, of(referer), of("a"), refused}, false},
		"a condition elsewhere":   {account{"other", of(referer), of("a"), refused}, true},
		"empty elsewhere":         {account{"other", of(allow), nil, refused}, true},
		"a denied key elsewhere":  {account{"other", of(allow, edit("b/*", "b/a").Replace(deny)), of("a"), refused}, true},
	} {
		p, err := c.read(t, nil)
		warned := strings.Contains(strings.Join(p.Warnings, "\n"), "Block Public Access"+toPublish)
		if stored := p.Documents[metadata.SettingPolicy]; err != nil || allowsAnyone(stored) != c.public || warned == c.public {
			t.Errorf("%s: stored %q with the warnings %q: %v", name, stored, p.Warnings, err)
		}
	}
	if _, err := (account{amazon, of(allow), of("a"), refused}).read(t, s3.DownloadPolicy("b")); err == nil {
		t.Error("a blocked bucket can be copied into a public one")
	}
	if _, err := (account{"nginx", of(allow), of("a"), http.StatusServiceUnavailable}).read(t, nil); err == nil {
		t.Error("an outage counted as an answer")
	}
}
