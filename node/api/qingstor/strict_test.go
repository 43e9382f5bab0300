package qingstor

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/frugal"
)

// Every setting is accepted as it is, and refused with an unknown or repeated member in any of its objects.
func TestSettingsDropNothing(t *testing.T) {
	s := newServer(t)
	for name, document := range map[string]string{
		"acl":          `{"owner":{"id":"` + testOwner + `"},"acl":[{"grantee":{"type":"user","id":"usr-1"},"permission":"READ"}]}`,
		"cors":         `{"cors_rules":[{"allowed_origin":"*","allowed_methods":["GET"]}]}`,
		"lifecycle":    `{"rule":[{"id":"e","status":"enabled","filter":{"prefix":"a"},"expiration":{"days":3},"state":"ready","created":1}]}`,
		"notification": `{"notifications":[{"id":"1","event_types":["create_object"],"cloudfunc":"notifier","notify_url":"http://hook.test/"}]}`,
		"mirror":       `{"source_site":"http://example.com"}`,
		"logging":      `{"target_bucket":"mybucket","target_prefix":""}`,
		"replication":  `{"rules":[{"id":"1","filters":{"prefix":"a"},"destination":{"bucket":"copy-bucket","zone":"z"}}]}`,
		"versioning":   `{"status":"SUSPENDED"}`,
	} {
		put := func(body string) request { return request{method: "PUT", target: "/mybucket?" + name, body: body} }
		for i, c := range document {
			if c != '{' {
				continue
			}
			before, after := document[:i+1], document[i+1:]
			first, _, _ := strings.Cut(after, ":")
			s.refuses(t, put(before+`"unknown":"a",`+after), 400, "invalid_request")
			s.refuses(t, put(before+strings.ToUpper(first)+":null,"+after), 400, "invalid_request")
			s.must(t, put(before+`"unknown":null,`+after), 200)
		}
	}
	s.refuses(t, request{method: "PUT", target: "/mybucket?acl", body: `{"owner":{"id":"usr-other"},"acl":[]}`}, 400, "invalid_request")
}

func TestManyMembersCostLittle(t *testing.T) {
	row := "[" + strings.Repeat("{},", 900) + "{}]"
	for _, args := range []string{"[" + strings.Repeat(row+",", 90) + row + "]", strings.Repeat("[", 9000) + strings.Repeat("]", 9000)} {
		text := []byte(`{"notifications":[{"cloudfunc_args":{"a":` + args + `}}]}`)
		frugal.Check(t, len(text), frugalSettings, func() {
			if _, err := checkNotification(nil, text); err == nil {
				t.Errorf("accepted %.60s", text)
			}
		})
	}
	text := []byte("{" + strings.Repeat(`"a":"",`, 300_000) + `"b":0}`)
	frugal.Check(t, 0, frugal.Base, func() {
		_, _, deleteErr := parseDelete(text)
		if _, err := parseComplete(text); err == nil || deleteErr == nil {
			t.Errorf("complete: %v; delete: %v", err, deleteErr)
		}
	})
}
