package minioiam

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
)

const everything = `{"Statement":[{"Effect":"Allow","Action":["s3:*"],"Resource":["arn:aws:s3:::*"]}]}`

type files map[string]string

// export returns a small archive with some files replaced.
func export(changes files) admin.UserImport {
	all := files{
		"policies": `{"all":` + everything + `}`, "users": `{"ann":{"secretKey":"password","status":"enabled"}}`,
		"groups": `{"staff":{"status":"enabled","members":["ann"]}}`, "group_mappings": `{"staff":{"policy":"all"}}`,
		"svcaccts": `{"app":{"parent":"ann","secretKey":"password","status":"on"}}`,
	}
	maps.Copy(all, changes)
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for name, text := range all {
		w, _ := z.CreateHeader(&zip.FileHeader{Name: "iam-assets/" + name + ".json", Method: zip.Deflate, Modified: time.Unix(1.7e9, 0)})
		io.WriteString(w, text)
	}
	z.Close()
	return admin.UserImport{Archive: b.Bytes()}
}

func newService(t *testing.T) *iam.Service {
	ring, err := sealing.ParseRing(strings.Repeat("A", 43) + "=")
	if err != nil {
		t.Fatal(err)
	}
	return &iam.Service{Registry: metadatatest.New(t, metadata.Known), Ring: ring, RootKeyID: "root-key"}
}

func wantSkipped(t *testing.T, s *iam.Service, changes files, want string) {
	t.Helper()
	result, err := Import(t.Context(), s, export(changes))
	var names []string
	for _, item := range result.Items {
		if item.Result == admin.ImportSkipped {
			names = append(names, item.Name)
		}
	}
	if err != nil || strings.Join(names, " ") != want {
		t.Errorf("%v: %+v, %v; want to skip %q", changes, result, err, want)
	}
}

// withPolicies gives ann and her group n policies each.
func withPolicies(n int) files {
	var names, documents []string
	for i := range n {
		names, documents = append(names, fmt.Sprint("p", i)), append(documents, fmt.Sprintf(`"p%d":%s`, i, everything))
	}
	mapping := `{"policy":"` + strings.Join(names, ",") + `"}}`
	return files{"policies": "{" + strings.Join(documents, ",") + "}", "user_mappings": `{"ann":` + mapping, "group_mappings": `{"staff":` + mapping}
}

func TestUsersWithManyPolicies(t *testing.T) {
	for _, n := range []int{metadata.MaxAttached + 1, metadata.MaxNames} {
		s, registry := newService(t), metadatatest.New(t, metadata.Version9)
		s.Registry = registry
		wantSkipped(t, s, withPolicies(n), "")
		if p, err := registry.KeyPrincipal(t.Context(), "ann", metadata.ReadCurrent); err != nil || len(p.Policies) != n || len(p.User.Policies.List()) != n {
			t.Errorf("with %d policies, ann is %+v, %v", n, p, err)
		}
	}
	wantSkipped(t, newService(t), withPolicies(metadata.MaxNames+1), "staff ann app")

	s := newService(t)
	s.Registry = metadatatest.New(t, metadata.Version8)
	if _, err := Import(t.Context(), s, export(withPolicies(metadata.MaxAttached+1))); !errors.Is(err, metadata.ErrNotYet) {
		t.Errorf("at version 8: %v", err)
	}
}

func TestDifferentItemsAreSkippedWithTheirDependents(t *testing.T) {
	s := newService(t)
	wantSkipped(t, s, nil, "")
	for _, c := range [][3]string{
		{"policies", `{"all":{"Statement":[]}}`, "all staff ann app"},
		{"policies", `{"all":` + strings.Replace(everything, `"Effect"`, `"Unless":1,"Effect"`, 1) + `}`, "all staff ann app"},
		{"group_mappings", `{}`, "staff ann app"},
		{"groups", `{"staff":{"status":"enabled"}}`, "staff ann app"},
		{"users", `{"ann":{"secretKey":"different","status":"enabled"}}`, "ann app"},
		{"user_mappings", `{"ann":{"policy":"all"}}`, "ann app"},
		{"svcaccts", `{"app":{"parent":"ann","secretKey":"password","status":"off"}}`, "app"},
		{"svcaccts", `{"sso":{"parent":"ann","secretKey":"password","claims":{"sub":"1"}}}`, "sso"},
		{"svcaccts", `{"cut":{"parent":"ann","secretKey":"password","claims":{"sa-policy":"embedded-policy"}}}`, "cut"},
		{"stsuser_mappings", `{"uid=bob":{"policy":"all"}}`, "uid=bob"},
		{"later", `{}`, "iam-assets/later.json"},
	} {
		wantSkipped(t, s, files{c[0]: c[1]}, c[2])
	}
	wantSkipped(t, s, nil, "")
}

func TestAUserWithTheSameNameGetsNoKey(t *testing.T) {
	s := newService(t)
	if _, err := s.AddUser(t.Context(), iam.UserSpec{Name: "ann", Restricted: true}); err != nil {
		t.Fatal(err)
	}
	wantSkipped(t, s, files{"groups": "{}", "group_mappings": "{}"}, "ann app")
	if keys, err := s.Registry.Keys(t.Context()); len(keys) != 0 || err != nil {
		t.Errorf("keys: %v, %v", keys, err)
	}
}

type failingKeys struct{ iam.Registry }

func (failingKeys) CreateKey(context.Context, metadata.AccessKey) error {
	return metadata.ErrUnavailable
}

func TestAnInterruptedImportContinues(t *testing.T) {
	s := newService(t)
	if _, err := Import(t.Context(), &iam.Service{Registry: failingKeys{s.Registry}, Ring: s.Ring}, export(nil)); !errors.Is(err, metadata.ErrUnavailable) {
		t.Fatal(err)
	}
	wantSkipped(t, s, nil, "")
	if c, _, err := s.Credential(t.Context(), "ann"); c.Secret != "password" {
		t.Errorf("credential: %+v, %v", c, err)
	}
}

func TestDamagedArchivesAreRefused(t *testing.T) {
	for _, text := range []string{"", "[]", `{"a":"password"}`, `{"a":{},"a":{}}`, `{"a":password`, "{}" + strings.Repeat(" ", maxUnpacked)} {
		if _, err := readArchive(export(files{"users": text}).Archive); err == nil || strings.Contains(err.Error(), "password") {
			t.Errorf("%.20q: %v", text, err)
		}
	}
}

func TestMemoryFollowsTheUnpackedSize(t *testing.T) {
	const size = 1 << 20
	if small, large := Memory(export(nil).Archive), Memory(export(files{"users": strings.Repeat(" ", size)}).Archive); small > size || large < size {
		t.Errorf("%d and %d bytes", small, large)
	}
}

func TestInexpressibleStatementsAllowLess(t *testing.T) {
	const put, ldap = `"Action":["s3:RestoreObject"],"Resource":["arn:aws:s3:::`, `,"Condition":{"StringEquals":{"ldap:username":"a"}}`
	for from, want := range map[string]string{
		`"Allow",` + put + `b/*"]` + ldap:      "GrantsNothing",
		`"Allow","Action":"admin:ServerInfo"`:  "GrantsNothing",
		`"Deny",` + put + `b/*"]` + ldap:       `"Deny",` + put + `b/*"]}`,
		`"Deny",` + put + `b/${ldap:user}/*"]`: `"Deny",` + put + `*"]}`,
		`"Deny","Action":"*","Resource":"*"`:   `"Deny","Action":["admin:*"]}`,
		`"Deny","Action":"admin:CreateUser"`:   `"Deny","Action":["admin:*"]}`,
	} {
		d, err := decode([]byte(`{"Statement":[{"Effect":` + from + `}]}`))
		statements, _ := translator{}.policy(d)
		if got := string(encode(statements...)); err != nil || !strings.Contains(got, want) {
			t.Errorf("%s: %s, %v; want %s", from, got, err, want)
		}
	}
}

func FuzzArchive(f *testing.F) {
	f.Add(export(nil).Archive, []byte(everything))
	f.Fuzz(func(t *testing.T, data, text []byte) {
		readArchive(data)
		d, err := decode(text)
		if err != nil {
			return
		}
		statements, _ := translator{}.policy(d)
		for _, s := range statements {
			if _, err := policy.ParseIdentity(encode(s)); err != nil {
				t.Fatalf("%s became %s: %v", text, encode(s), err)
			}
		}
	})
}

func TestScopesFollowMinIO(t *testing.T) {
	for from, want := range map[string]string{
		`"Allow","Action":"s3:DeleteObject"`:   `["s3:DeleteObject"]`,
		`"Deny","Action":"s3:GetBucketPolicy"`: "s3:GetObjectAcl",
		`"Deny","Action":"s3:HeadBucket"`:      `["s3:HeadBucket"]`,
		`"Allow","Action":"s3:*"`:              `"NotAction":["s3:ManageBucket"`,

		`"Deny","Action":"s3:*","Condition":{"StringLike":{"ldap:user":"a"}}`: "GrantsNothing",
	} {
		a := serviceAccount{SessionPolicy: []byte(`{"Statement":[{"Resource":"arn:aws:s3:::b/*","Effect":` + from + `}]}`)}
		if got, _, err := a.scope(translator{inline: true}); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%s: %s, %v; want %s", from, got, err, want)
		}
	}
}

func TestRulesOnTheSourceAddressGetANote(t *testing.T) {
	const inside = `{"Statement":[{"Effect":"Allow","Action":["s3:*"],"Resource":["arn:aws:s3:::*"],"Condition":{"IpAddress":{"aws:SourceIp":["10.0.0.0/8"]}}}]}`
	result, err := Import(t.Context(), newService(t), export(files{
		"policies": `{"all":` + everything + `,"inside":` + inside + `}`,
		"svcaccts": `{"app":{"parent":"ann","secretKey":"password","status":"on","sessionPolicy":` + inside + `}}`,
	}))
	var noted []string
	for _, item := range result.Items {
		if strings.Contains(strings.Join(item.Notes, ""), "trusted_proxies") {
			noted = append(noted, item.Name)
		}
	}
	if err != nil || strings.Join(noted, " ") != "inside app" {
		t.Errorf("%+v, %v", result, err)
	}
}
