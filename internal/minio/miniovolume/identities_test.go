package miniovolume

import (
	"archive/zip"
	"bytes"
	"crypto/hmac"
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniocrypt"
	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
)

const (
	iamRootPassword = "root-password"
	iamDeny         = `{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":["s3:*"],"Resource":["arn:aws:s3:::secret/*"]}]}`
	iamInherits     = `"sa-policy":"inherited-policy"`
)

func iamToken(secret, claims string) string {
	encode := base64.RawURLEncoding.EncodeToString
	signed := encode([]byte(`{"alg":"HS512"}`)) + "." + encode([]byte("{"+claims+"}"))
	mac := hmac.New(sha512.New, []byte(secret))
	mac.Write([]byte(signed))
	return signed + "." + encode(mac.Sum(nil))
}

func iamEmbeds(policy string) string {
	return `"sa-policy":"embedded-policy","sessionPolicy":"` + base64.StdEncoding.EncodeToString([]byte(policy)) + `"`
}

// iamCredentials returns an identity file whose secret is "password".
func iamCredentials(name, more string) string {
	return `{"version":1,"credentials":{"accessKey":"` + name + `","secretKey":"password","status":"on"` + more + `}}`
}

func iamAccount(name, parent, signer, claims, more string) string {
	token := iamToken(signer, `"parent":"`+parent+`",`+claims)
	return iamCredentials(name, `,"parentUser":"`+parent+`","sessionToken":"`+token+`"`+more)
}

// iamVolume writes a volume with some files, named relative to config/iam, replaced. "-" removes a file.
func iamVolume(t *testing.T, options volumetest.Options, changes map[string]string) *Volume {
	t.Helper()
	files := map[string]string{
		"../config.json": `{}`, "format.json": `{"version":1}`,
		"policies/deny/policy.json": `{"Version":1,"Policy":` + iamDeny + `}`, "policies/old/policy.json": iamDeny,
		"users/ann/identity.json": iamCredentials("ann", ""), "policydb/users/ann.json": `{"policy":"deny,readwrite"}`,
		"users/bob/identity.json": iamCredentials("bob", ""), "policydb/users/bob.json": `{"policy":"readonly"}`,
		"groups/staff/members.json": `{"status":"enabled","members":["bob"]}`, "policydb/groups/staff.json": `{"policy":"old"}`,
		"service-accounts/app/identity.json": iamAccount("app", "ann", "password", iamEmbeds(iamDeny), `,"claims":{`+iamInherits+`}`),
		"service-accounts/job/identity.json": iamAccount("job", "boss", iamRootPassword, iamInherits, ""),
		"sts/TEMP/identity.json":             iamCredentials("TEMP", ""),
	}
	maps.Copy(files, changes)
	w := volumetest.New(t, options)
	for name, text := range files {
		if text != "-" {
			w.PutConfig(filepath.ToSlash(filepath.Join("config/iam", name)), []byte(text))
		}
	}
	v, err := Open(w.Dir, Keys{KMSSecretKey: options.KMSKey, RootUser: "boss", RootPassword: iamRootPassword})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { v.Close() })
	return v
}

// iamExport returns the entries of each file of the archive.
func iamExport(t *testing.T, v *Volume) map[string]map[string]json.RawMessage {
	t.Helper()
	data, err := v.ExportIdentities()
	if again, _ := v.ExportIdentities(); err != nil || !bytes.Equal(data, again) {
		t.Fatalf("the export failed, or differs from the next: %v", err)
	}
	z, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]map[string]json.RawMessage{}
	for _, f := range z.File {
		r, _ := f.Open()
		text, _ := io.ReadAll(r)
		var members map[string]json.RawMessage
		if err := json.Unmarshal(text, &members); err != nil {
			t.Fatal(err)
		}
		files[strings.TrimSuffix(strings.TrimPrefix(f.Name, "iam-assets/"), ".json")] = members
	}
	return files
}

// iamWantLeftOut checks that exactly these items are named as left out, and that the archive lacks them.
func iamWantLeftOut(t *testing.T, v *Volume, want string) {
	t.Helper()
	files := iamExport(t, v)
	if got := strings.Join(slices.Sorted(maps.Keys(files["left_out"])), " "); got != want {
		t.Errorf("left out %s; want %q", files["left_out"], want)
	}
	for item, reason := range files["left_out"] {
		kind, name, _ := strings.Cut(item, "/")
		file := map[string]string{"policy": "policies", "user": "users", "group": "groups", "key": "svcaccts"}[kind]
		if files[file][name] != nil || bytes.Contains(reason, []byte("password")) {
			t.Errorf("%s is in the archive, or its reason has a secret: %s", item, reason)
		}
	}
}

func TestIdentitiesAreExportedFromEveryLayout(t *testing.T) {
	for _, options := range []volumetest.Options{{}, {FS: true}, {KMSKey: volumetest.KMSKey}, {FS: true, KMSKey: volumetest.KMSKey}} {
		files := iamExport(t, iamVolume(t, options, map[string]string{
			"users/cat/identity.json":              strings.Replace(iamCredentials("cat", ""), `"on"`, `"off"`, 1),
			"service-accounts/sso/identity.json":   iamAccount("sso", "ann", "password", iamInherits+`,"ldapUsername":"ann"`, ""),
			"service-accounts/early/identity.json": iamAccount("early", "ann", "password", iamInherits+`,"exp":1600000000`, `,"expiration":"2030-01-01T00:00:00Z"`),
			"service-accounts/late/identity.json":  iamAccount("late", "ann", "password", iamInherits, `,"expiration":"2030-01-01T00:00:00Z"`),
			"policydb/sts-users/uid=eve.json":      `{"policy":"old"}`,
		}))
		for _, c := range [][3]string{
			{"policies", "deny", iamDeny}, {"policies", "old", iamDeny}, {"policies", "readwrite", `"s3:*"`},
			{"users", "ann", `"password","status":"enabled"`}, {"users", "cat", "disabled"}, {"groups", "staff", `["bob"]`},
			{"user_mappings", "ann", "deny,readwrite"}, {"group_mappings", "staff", "old"}, {"stsuser_mappings", "uid=eve", "old"},
			{"svcaccts", "app", `"sessionPolicy":` + iamDeny}, {"svcaccts", "job", `"sessionPolicy":null`}, {"svcaccts", "sso", "ldapUser"},
			{"svcaccts", "early", "2020-09-13"}, {"svcaccts", "late", "2030-01-01"},
		} {
			if got := string(files[c[0]][c[1]]); !strings.Contains(got, c[2]) {
				t.Errorf("%+v: %s has %s: %s; want %s", options, c[0], c[1], got, c[2])
			}
		}
		if len(files["left_out"]) > 0 || len(files["users"]) != 3 || len(files["svcaccts"]) != 5 {
			t.Errorf("%+v: %s", options, files)
		}
	}
}

func TestLostLimitsCostTheirIdentities(t *testing.T) {
	const (
		app, members = "service-accounts/app/identity.json", "groups/staff/members.json"
		ann, staff   = "key/app user/ann", "group/staff user/bob"
		everyone     = "group/staff key/app user/ann user/bob"
	)
	for i, c := range [][3]string{
		{"policies/deny/policy.json", iamDeny[:40], "key/app policy/deny user/ann"},
		{"policies/deny/policy.json", `{"Version":1,"Policy":null}`, "key/app policy/deny user/ann"},
		{"policies/deny/policy.json", `{"Version":"2012-10-17"}`, "key/app policy/deny user/ann"},
		{"policies/deny/policy.json", iamDeny + strings.Repeat(" ", maxIdentityFile), "key/app policy/deny user/ann"},
		{"policies/deny/policy.json", "-", ann},
		{"policies/readwrite/policy.json", "", "key/app policy/readwrite user/ann"},
		{"policies/old/policy.json", "null", "group/staff policy/old user/bob"},
		{"policydb/users/ann.json", `{"polici":"deny"}`, ann},
		{"policydb/users/ann.json", `{"policy":"deny","policy":"readwrite"}`, ann},
		{"policydb/groups/staff.json", "{", staff},
		{members, `{"status":"enabled"}`, everyone},
		{members, "-", everyone},
		{"policydb/groups/cn=staff.json", `{"policy":"deny"}`, ""},
		{"policydb/groups/harmless.json", `{"policy":"readonly"}`, ""},
		{"users/ann/identity.json", iamCredentials("bob", ""), ann},
		{"users/ann/identity.json", iamCredentials("ann", `,"parentUser":"bob"`), ann},
		{"users/boss/identity.json", "{", "key/job user/boss"},
		{app, iamCredentials("app", `,"parentUser":"ann"`), "key/app"},
		{app, iamAccount("app", "ann", "another secret", iamInherits, ""), "key/app"},
		{app, iamAccount("app", "ann", "password", iamInherits+`,"accessKey":"job"`, ""), "key/app"},
		{app, strings.Replace(iamAccount("app", "ann", "password", iamInherits, ""), `"ann"`, `"boss"`, 1), "key/app"},
		{app, iamAccount("app", "ann", "password", `"a":1`, ""), "key/app"},
		{app, iamAccount("app", "ann", "password", `"sa-policy":"embedded-policy"`, ""), "key/app"},
		{app, iamAccount("app", "ann", "password", iamEmbeds(`{}`), ""), ""},
		{app, iamAccount("app", "ann", "password", iamEmbeds(`null`), ""), ""},
		{app, iamAccount("app", "ann", "password", iamEmbeds(`[]`), ""), "key/app"},
		{app, iamAccount("app", "ann", "password", iamInherits+`,"exp":"soon"`, ""), "key/app"},
		{app, iamAccount("app", "ann", "password", iamInherits, `,"groups":["staff"]`), "key/app"},
		{"later/a.json", "{}", "file/config/iam/later/a.json"},
		{"../config.json", `{"api":{"_":[{"key":"root_access","value":"off"}]}}`, "key/job"},
		{"../config.json", `{"identity_ldap":{"_":[{"key":"server_addr","value":"ldap.invalid"}]}}`, "key/app user/ann user/bob"},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			iamWantLeftOut(t, iamVolume(t, volumetest.Options{FS: i%2 == 0}, map[string]string{c[0]: c[1]}), c[2])
		})
	}
}

func TestDamagedOrLostIdentityMetadata(t *testing.T) {
	for name, want := range map[string]string{
		"policydb/users/ann.json":        "key/app user/ann",
		"policydb/groups/staff.json":     "group/staff user/bob",
		"policies/readwrite/policy.json": "key/app policy/readwrite user/ann",
		"groups/staff/members.json":      "group/staff key/app user/ann user/bob",
	} {
		for _, damage := range []func(string) error{os.Remove, func(path string) error { return os.Truncate(path, 20) }} {
			v := iamVolume(t, volumetest.Options{}, map[string]string{"policies/readwrite/policy.json": iamDeny})
			if err := damage(filepath.Join(v.Dir(), SystemBucket, iamPrefix, name, "xl.meta")); err != nil {
				t.Fatal(err)
			}
			iamWantLeftOut(t, v, want)
		}
	}
}

func TestIdentitiesEncryptedWithTheRootCredentials(t *testing.T) {
	encrypted, err := miniocrypt.Encrypt("boss:"+iamRootPassword, []byte(iamCredentials("ann", "")))
	if err != nil {
		t.Fatal(err)
	}
	v := iamVolume(t, volumetest.Options{FS: true}, map[string]string{
		"format.json": string(encrypted), "users/ann/identity.json": string(encrypted),
	})
	if err := os.Remove(filepath.Join(v.Dir(), SystemBucket, serverConfigKey)); err != nil {
		t.Fatal(err)
	}
	iamWantLeftOut(t, v, "")
	v.keys.RootPassword = "mistyped"
	if _, err := v.ExportIdentities(); !failedFor(err, ReasonKey) {
		t.Errorf("with another password: %v", err)
	}
}

func TestTooManyIdentitiesAreRefused(t *testing.T) {
	files := map[string]string{}
	for i := range 10 {
		files[fmt.Sprintf("policies/p%d/policy.json", i)] = `{"Statement":[],"ID":"` + strings.Repeat("a", maxIdentityFile-100) + `"}`
	}
	if _, err := iamVolume(t, volumetest.Options{FS: true}, files).ExportIdentities(); err == nil || !strings.Contains(err.Error(), "8 MiB") {
		t.Error(err)
	}
}

func TestStoredConfigurationIsReviewed(t *testing.T) {
	for _, c := range []struct {
		subsystem, key, value, env, refusal, warning string
		stopsExport                                  bool
	}{
		{subsystem: "policy_plugin", key: "url"},
		{subsystem: "policy_plugin", key: "url", value: "x", refusal: "plugin", stopsExport: true},
		{subsystem: "etcd", key: "endpoints", value: "x", refusal: "etcd", stopsExport: true},
		{subsystem: "kms_kes", key: "endpoint", value: "x", refusal: "KES"},
		{subsystem: "api", key: "root_access", value: "off", refusal: "root access"},
		{subsystem: "api", key: "root_access", value: "off", env: "MINIO_API_ROOT_ACCESS=on"},
		{subsystem: "api", env: "MINIO_IDENTITY_LDAP_SERVER_ADDR=x", refusal: "LDAP"},
		{subsystem: "api", key: "cors_allow_origin", value: "https://a.invalid", warning: "a.invalid"},
		{subsystem: "identity_plugin", key: "url", value: "x", warning: "identity plugin"},
		{subsystem: "identity_openid", key: "config_url", value: "x", warning: "OpenID"},
		{subsystem: "audit_webhook", key: "endpoint", value: "x", warning: "audit_webhook"},
		{subsystem: "audit_webhook", key: "enable", value: "off"},
		{subsystem: "site", key: "region", value: "eu", warning: "MINIO_SITE_REGION"},
		{subsystem: "sts", warning: "temporary credentials"},
	} {
		files := map[string]string{"../config.json": fmt.Sprintf(`{%q:{"_":[{"key":%q,"value":%q}]}}`, c.subsystem, c.key, c.value)}
		if c.subsystem != "sts" {
			files["sts/TEMP/identity.json"] = "-"
		}
		v := iamVolume(t, volumetest.Options{FS: true}, files)
		matches := func(got []string, want string) bool {
			return want == "" && len(got) == 0 || want != "" && len(got) == 1 && strings.Contains(got[0], want)
		}
		if r, err := v.ReviewConfig([]string{c.env}); err != nil || !matches(r.Refusals, c.refusal) || !matches(r.Warnings, c.warning) {
			t.Errorf("%+v: %+v, %v", c, r, err)
		}
		if _, err := v.ExportIdentities(); (err != nil) != c.stopsExport {
			t.Errorf("%+v: export: %v", c, err)
		}
	}
	v := iamVolume(t, volumetest.Options{}, map[string]string{"../config.json": `{"api":`})
	_, errReview := v.ReviewConfig(nil)
	if _, errExport := v.ExportIdentities(); errReview == nil || errExport == nil {
		t.Errorf("with a damaged configuration: %v, %v", errReview, errExport)
	}
}

func FuzzIdentityFiles(f *testing.F) {
	for _, seed := range []string{
		iamDeny, `{"Version":1,"Policy":` + iamDeny + `}`, iamCredentials("a", ""), iamAccount("a", "b", "password", iamEmbeds(iamDeny), ""),
		`{"status":"enabled","members":["a"],"policy":"a,b"}`, `{"api":{"_":[{"key":"root_access","value":"off"}]}}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		check := func(entry any, err error) {
			if _, errEncode := json.Marshal(entry); err == nil && errEncode != nil {
				t.Fatalf("%q was accepted, but cannot be exported: %v", text, errEncode)
			}
		}
		check(parseStoredPolicy("a", text))
		check(parseMapping("a", text))
		check(parseGroup("a", text))
		check(parseUser("a", text))
		check(parseAccount("a", text, ""))
		if c, err := parseServerConfig(text); err == nil {
			c.refusals(nil, Keys{})
			c.warnings(nil)
		}
	})
}

// FuzzSessionToken signs its input, so that the fuzzer reaches the code after the verification.
func FuzzSessionToken(f *testing.F) {
	f.Add(iamInherits + `,"exp":"1e300"`)
	f.Add(iamEmbeds(iamDeny))
	f.Fuzz(func(t *testing.T, claims string) {
		if _, err := verifyToken(claims, "a secret that the fuzzer lacks"); err == nil {
			t.Fatalf("%q was verified", claims)
		}
		a, err := parseAccount("a", []byte(iamAccount("a", "b", "password", claims, "")), "")
		if err != nil {
			return
		}
		if _, err := json.Marshal(a); err != nil || a.SessionPolicy == nil && a.Claims["sa-policy"] != "inherited-policy" {
			t.Fatalf("%q became %+v, %v", claims, a, err)
		}
	})
}

func TestOnlyAffectedPoliciesGetTheOldBucketListing(t *testing.T) {
	for statements, want := range map[string]bool{
		`[{"Effect":"Allow","Action":["s3:GetObject","s3:GetBucketLocation"]}]`:     true,
		`{"Effect":"Allow","Action":"s3:Get*"}`:                                     true,
		`[{"Effect":"Allow","NotAction":"s3:List*"}]`:                               true,
		`[{"Effect":"Deny","Action":"s3:ListBucket"}]`:                              true,
		`[{"Effect":"Allow","Action":"s3:*"},{"Effect":"Deny","Action":"s3:Get*"}]`: false,
		`[{"Effect":"Allow","Action":"s3:ListBucket"}]`:                             false,
		`[7]`: false,
	} {
		got := withOldBucketListing([]byte(`{"Statement":` + statements + `}`))
		if !json.Valid(got) || bytes.Contains(got, []byte(hideByLocation)) != want {
			t.Errorf("%s became %s", statements, got)
		}
	}
}
