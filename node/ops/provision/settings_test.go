package provision

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/ops/provision/manifest"
	"github.com/partstore/partstore/node/transfer/replicate"
)

const withSettings = `
users: [bob]
targets:
  hook: {type: nats, url: "nats://bus.example", subject: events, secret_env: OLD, users: [bob]}
  site: {type: s3, url: "https://site.example", bucket: copy, access_key_id: id, secret_env: OLD, users: [bob, root], bandwidth: 5MB/s}
buckets:
  media:
    owner: bob
    encryption: true
    cors: {origins: "https://app.example", methods: [get, PUT], max_age: 1h}
    lifecycle:
      - {prefix: "<a>&", tags: {a: b}, larger_than: 1KB, smaller_than: 1MiB, expire: 1y}
      - {id: old, enabled: false, expire_noncurrent: 30d, keep_noncurrent: 3, abort_uploads: 1w, expire_delete_markers: true}
    notifications: [{target: hook, events: put, suffix: .jpg}, {target: hook, format: aws}]
    replication: [{target: site, prefix: a/, deletes: true}, {target: site, existing: false}]
`

const settingsCreated = "user bob created; target hook created; target site created; bucket media created; " +
	"encryption media created; lifecycle media created; notifications media created; replication media created"

func (f fixture) setting(name metadata.Setting) []byte {
	f.Helper()
	document, err := f.registry.Setting(f.Context(), "media", name)
	f.must(err)
	return document
}

func TestSettingsAreProvisioned(t *testing.T) {
	f, start := newFixture(t, metadata.Known), time.Unix(1800000000, 0)
	f.Now = func() time.Time { return start }
	f.forbidWrites()
	if result, err := f.Preview(t.Context(), f.plan(withSettings)); err != nil || describe(result.Items) != settingsCreated {
		t.Fatalf("preview: %+v, %v", result, err)
	}
	f.registry.SetHook(nil)
	f.apply(withSettings, settingsCreated)
	for name, texts := range map[metadata.Setting][]string{
		metadata.SettingEncryption:   {"AES256"},
		metadata.SettingCORS:         {"<AllowedMethod>GET<", "<MaxAgeSeconds>3600<"},
		metadata.SettingNotification: {`"arn:minio:sqs::hook:nats","events":["s3:ObjectCreated:*"],"filters":[{"name":"suffix","value":".jpg"}]`, "arn:aws:sqs:::hook"},
		metadata.SettingReplication:  {`"priority":2,"prefix":"a/","target":"site","deletes":"Enabled"`},
	} {
		for _, want := range texts {
			if got := string(f.setting(name)); !strings.Contains(got, want) {
				t.Errorf("%q lacks %s", got, want)
			}
		}
	}
	if c, _, err := replicate.Decode(f.setting(metadata.SettingReplication)); err != nil || c.Rules[1].Existing != replicate.Disabled {
		t.Errorf("replication: %+v, %v", c, err)
	}

	f.Now = func() time.Time { return start.Add(time.Hour) }
	f.forbidWrites()
	f.apply(withSettings, "")
	f.start(withSettings)
	f.apply("buckets: {media: {owner: bob}}", "")
	changed := strings.NewReplacer("OLD, users: [bob]", "NEW, users: [bob]", "30d", "31d").Replace(withSettings)
	f.start(changed, `target "hook": differs in credentials`, `lifecycle "media": differs in rules`)
	f.registry.SetHook(nil)
	f.apply(changed, "target hook changed credentials; lifecycle media changed rules")
	want := []object.LifecycleRule{
		{ID: "rule-1", Given: start, Prefix: "<a>&", Tags: object.NewTagFilter(metadata.Tags{"a": "b"}), Larger: 1000, Smaller: 1 << 20, ExpireDays: 365, Midnights: true, Since: metadata.Version7},
		{ID: "old", Given: f.Now(), Off: true, NoncurrentDays: 31, KeepNoncurrent: 3, AbortDays: 7, ExpireMarkers: true, Midnights: true, Since: metadata.Version7},
	}
	if got, err := (s3.Settings{}).Lifecycle(f.setting(metadata.SettingLifecycle)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("lifecycle: %v\n got %+v\nwant %+v", err, got, want)
	}

	const none = "buckets: {media: {owner: bob, cors: none, encryption: false, lifecycle: [], notifications: none, replication: none}}"
	f.apply(none, "bucket media changed cors; encryption media changed rules removed; lifecycle media changed rules removed; "+
		"notifications media changed rules removed; replication media changed rules removed")
	f.forbidWrites()
	f.apply(none, "")
	f.start("buckets: {media: {owner: bob, replication: site}}", `replication "media": differs in rules`)
}

func TestReplicationOfNewObjectsKeepsItsStart(t *testing.T) {
	f := newFixture(t, metadata.Known)
	withoutReplication, _, _ := strings.Cut(withSettings, "    replication:")
	f.start(withoutReplication)
	now, err := f.registry.ChangeNumber(t.Context(), "media")
	f.must(err)
	f.apply(withSettings, "replication media created")
	f.apply(withSettings, "")
	if c, _, err := replicate.Decode(f.setting(metadata.SettingReplication)); err != nil || now == 0 || c.Rules[1].Since != now {
		t.Errorf("got %+v, %v; want a start at %d", c, err, now)
	}
}

func TestRulesFromFiles(t *testing.T) {
	f := newFixture(t, metadata.Known)
	f.start("buckets: {media: {lifecycle: {prefix: a/, tags: {k: v}, expire: 7d}, cors: {origins: '*', methods: GET}}}")
	for _, c := range []struct{ field, file, refusal string }{
		{"lifecycle", `{"Rules": [{"Status": "Enabled", "Expiration": {"Days": 7}, "Filter": {"And": {"Prefix": "a/", "Tags": [{"Key": "k", "Value": "v"}]}}}]}`, ""},
		{"cors", `{"CORSRules": [{"AllowedOrigins": ["*"], "AllowedMethods": ["GET"]}]}`, ""},
		{"cors", `<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>`, ""},
		{"lifecycle", `{"Rules": [{"Status": "Enabled", "Expiration": {"Days": 7}, "Filter": {"Prefx": "a/"}}]}`, "Prefx"},
		{"lifecycle", `{"Rules": [{"Status": "Enabled", "Expiration": {"Days": "7d"}, "Filter": {}}]}`, "whole numbers"},
		{"lifecycle", `{"Rules": [{"Status": "Enabled", "Expiration": {"Days": 7}, "Filter": {"Prefix": ["a/", "b/"]}}]}`, "Prefix"},
		{"lifecycle", `{"Rules": [{"Status": "Enabled", "Expiration": {"Days": 7}, "Filter": {"Prefix": []}}]}`, "Prefix"},
		{"lifecycle", `{"Rules": [{"Status": "Enabled", "Expiration": {"Days": 7}, "Filter": {"Prefix": "a/", "Prefix": ""}}]}`, "repeats"},
	} {
		var plan *Plan
		d, err := manifest.Parse("buckets: {media: {"+c.field+": {file: f}}}", manifest.Attachments{Files: map[string]string{"f": c.file}})
		if err == nil {
			plan, err = Compile(d, f.iam)
		}
		if c.refusal != "" {
			if err == nil || !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("%s: got %v", c.file, err)
			}
			continue
		}
		f.must(err)
		if result, err := f.Preview(t.Context(), plan); err != nil || describe(result.Items) != "" {
			t.Errorf("%s: %+v, %v", c.file, result, err)
		}
	}
}

func TestSettingConflicts(t *testing.T) {
	f := newFixture(t, metadata.Known)
	f.start(withSettings)
	f.forbidWrites()
	for text, want := range map[string]string{
		"buckets: {abc: {notifications: typo}}":                                  `target "typo" does not exist`,
		"buckets: {abc: {notifications: site}}":                                  "cannot receive notifications",
		"buckets: {abc: {replication: hook}}":                                    "needs the type s3",
		"buckets: {media: {lifecycle: {expire: 1}}}":                             `lifecycle media conflict it depends on bucket "media"`,
		"{users: [eve], buckets: {abc: {owner: eve, replication: site}}}":        `"usr-eve" may not use target "site"`,
		"targets: {hook: {type: webhook, url: 'http://app.example'}}":            "type nats, which cannot change",
		"targets: {new: {type: webhook, url: 'http://app.example', users: eve}}": `"usr-eve" does not exist`,
	} {
		if result, err := f.Apply(t.Context(), f.plan(text)); err != nil || result.Applied || !strings.Contains(describe(result.Items), want) {
			t.Errorf("%s: %+v, %v; want %s", text, result, err, want)
		}
	}
}

func TestInvalidSettingsAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"buckets: {abc: {encryption: true}}":                                 "sealing_keys",
		"buckets: {abc: {lifecycle: {prefix: a/}}}":                          "at least one action",
		"buckets: {abc: {cors: {origins: '*', methods: FLY}}}":               "FLY",
		"buckets: {abc: {notifications: {target: t, events: 's3:Fly'}}}":     "Unknown event",
		"buckets: {abc: {replication: {target: t, storage_class: cold}}}":    "unknown storage class",
		"targets: {t: {type: webhook, url: 'http://app.example', topic: a}}": "does not apply",
		"targets: {t: {type: webhook, url_env: OLD}}":                        "invalid URL",
	} {
		if _, err := compile(text, &iam.Service{}); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), oldSecret) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

func TestSettingsWaitForVersion8(t *testing.T) {
	f := newFixture(t, metadata.Version7)
	const text = "{buckets: {media: {lifecycle: {expire: 1}}}, keys: {web: {bucket: media, secret_env: OLD}}}"
	if written := f.start(text, `lifecycle "media": it needs a finished upgrade; see partctl upgrade status`); written != "bucket media created; key web created" {
		t.Errorf("wrote %s", written)
	}
}

func TestEncryptedBucketWithAPlainTargetIsWarnedAbout(t *testing.T) {
	f := newFixture(t, metadata.Known)
	secure, plain := f.plan(withSettings).Warnings, f.plan(strings.Replace(withSettings, "https://site", "http://site", 1)).Warnings
	if len(secure) != 0 || len(plain) != 1 || !strings.Contains(plain[0], `target "site" has an https URL`) {
		t.Errorf("got %q and %q", secure, plain)
	}
}

func TestBucketIsNotCreatedWithoutItsEncryption(t *testing.T) {
	f := newFixture(t, metadata.Version7)
	f.start("buckets: [old]")
	const text = `{revision: 2, keys: {web: {bucket: new, secret_env: OLD}},
  buckets: {new: {encryption: true}, old: {encryption: true, versioning: true}, plain: {encryption: false}}}`
	const needs = " needs a finished upgrade; see partctl upgrade status"
	written := f.start(text, `bucket "new": its encryption`+needs, `encryption "new": it`+needs, `encryption "old": it`+needs,
		`encryption "plain": it`+needs, `key "web": it depends on bucket "new", which has a conflict`)
	if written != "bucket old changed versioning; bucket plain created" {
		t.Errorf("wrote %s", written)
	}
}
