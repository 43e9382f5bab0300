package bucketsettings

import (
	"errors"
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

// drive has the subresources of the bucket "b", and the pseudo-subresources "owner" and "format".
type drive map[string]string

func (s drive) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set(s3.FormatHeader, s["format"])
	switch document := s[strings.TrimSuffix(r.URL.RawQuery, "=")]; {
	case r.URL.Path == "/":
		fmt.Fprintf(w, "<ListAllMyBucketsResult><Owner><DisplayName>%s</DisplayName></Owner></ListAllMyBucketsResult>", s["owner"])
	case document == "":
		http.Error(w, "<Error><Code>NoSuchConfiguration</Code></Error>", http.StatusNotFound)
	case document == "denied":
		http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
	default:
		fmt.Fprint(w, document)
	}
}

func (s drive) read(t *testing.T, now time.Time, current map[metadata.Setting][]byte) (Plan, error) {
	from, to := s.open(t, now, current)
	return Read(t.Context(), from, to)
}

func (s drive) open(t *testing.T, now time.Time, current map[metadata.Setting][]byte) (source.Bucket, Destination) {
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	c, err := remote.New(remote.Config{Endpoint: server.URL, Bucket: "b", AccessKeyID: "id", Secret: "secret"})
	if err != nil {
		t.Fatal(err)
	}
	return source.New(c, "cluster", "b"), Destination{
		Bucket: "b", Locked: true, Websites: true, Now: now, CanEncrypt: func() error { return errors.New("no key") },
		Current: func(name metadata.Setting) ([]byte, error) { return current[name], nil },
	}
}

const (
	allow  = `{"Effect":"Allow","Principal":"*","Action":["s3:GetObject"],"Resource":["arn:aws:s3:::b/*"]}`
	deny   = `{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::b/*"}`
	expire = `<Expiration><Days>7</Days></Expiration>`
)

func withPolicy(owner string, statements ...string) drive {
	return drive{"owner": owner, "policy": `{"Version":"2012-10-17","Statement":[` + strings.Join(statements, ",") + `]}`}
}

func withRule(rule string) drive {
	return drive{"lifecycle": `<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status>` + rule + `</Rule></LifecycleConfiguration>`}
}

func TestConversions(t *testing.T) {
	edit := strings.ReplaceAll
	const tier = `<Transition><Days>1</Days><StorageClass>WARM</StorageClass></Transition>`
	for name, c := range map[string]struct {
		from                 drive
		stored, warning, err string // parts; "" means that there is none
	}{
		"public":            {from: withPolicy("minio", allow), stored: allow},
		"public writes":     {from: withPolicy("minio", edit(allow, "Get", "Put")), stored: "PutObject", warning: "anyone write"},
		"named user":        {from: withPolicy("", edit(allow, `"*"`, `{"AWS":"usr-root"}`)), warning: "names users"},
		"variable":          {from: withPolicy("minio", edit(allow, "b/*", "b/${aws:username}/*")), warning: "variables"},
		"negation":          {from: withPolicy("minio", edit(allow, "Action", "NotAction"), allow), stored: "[" + allow + "]", warning: "NotAction"},
		"only versions":     {from: withPolicy("minio", edit(allow, "GetObject", "DeleteObjectVersion")), warning: "only for versions"},
		"identity key":      {from: withPolicy("minio", edit(allow, "]}", `],"Condition":{"StringEquals":{"aws:username":"a"}}}`)), warning: "aws:username"},
		"wider deny":        {from: withPolicy("", allow, deny), stored: `"s3:GetObject","s3:GetObjectVersion"`},
		"anonymous deny":    {from: withPolicy("minio", allow, deny), stored: `"arn:aws:s3:::b"],"Condition":{"StringEquals":{"aws:PrincipalType":"Anonymous"}}`},
		"lost deny, MinIO":  {from: withPolicy("minio", allow, edit(deny, "Action", "NotAction")), warning: "private"},
		"lost deny":         {from: withPolicy("", allow, edit(deny, "Action", "NotAction")), err: "Deny in statement 2"},
		"old policy format": {from: drive{"format": "legacy"}, err: "could grant more"},
		"blocked": {
			from:    drive{"policy": withPolicy("", allow)["policy"], "publicAccessBlock": "<C><RestrictPublicBuckets>true</RestrictPublicBuckets></C>"},
			warning: "Block Public Access",
		},
		"unknown filter":        {from: withRule(`<Filter><Suffix>.tmp</Suffix></Filter>` + expire), warning: "Suffix"},
		"size":                  {from: withRule(`<Filter><Prefix/><ObjectSizeLessThan>5</ObjectSizeLessThan></Filter>` + expire), stored: "5</ObjectSizeLessThan></And>"},
		"tier":                  {from: withRule(`<Filter/>` + tier + expire), stored: expire + "<Given>", warning: "transitions"},
		"only a tier":           {from: withRule(`<Filter/>` + tier), warning: "no storage tiers"},
		"all versions":          {from: withRule(`<Filter/><DelMarkerExpiration><Days>1</Days></DelMarkerExpiration>`), warning: "object lock"},
		"invalid tag":           {from: drive{"tagging": "<Tagging><TagSet><Tag><Key>aws:a</Key></Tag></TagSet></Tagging>"}, warning: "System tags"},
		"website":               {from: drive{"website": "<WebsiteConfiguration><IndexDocument><Suffix>i</Suffix></IndexDocument></WebsiteConfiguration>"}, stored: "<Suffix>i<"},
		"hidden website":        {from: drive{"website": "denied"}},
		"unreadable":            {from: drive{"lifecycle": "denied"}, err: "AccessDenied"},
		"no default encryption": {from: drive{"encryption": "<BlockedEncryptionTypes><EncryptionType>NONE</EncryptionType></BlockedEncryptionTypes>"}},
		"cannot encrypt":        {from: drive{"encryption": "<SSEAlgorithm>AES256</SSEAlgorithm>"}, err: "no key"},
	} {
		p, err := c.from.read(t, time.Now(), nil)
		var stored, failure string
		for _, document := range p.Documents {
			stored += string(document)
		}
		if err != nil {
			failure = err.Error()
		}
		for _, pair := range [][2]string{{stored, c.stored}, {strings.Join(p.Warnings, "\n"), c.warning}, {failure, c.err}} {
			if got, want := pair[0], pair[1]; !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
	}
}

func TestAnInterruptedStartCanBeRepeated(t *testing.T) {
	from := withRule(`<Filter/>` + expire)
	from["policy"] = withPolicy("", allow, deny)["policy"]
	first, err := from.read(t, time.Now(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if p, err := from.read(t, time.Now().Add(time.Hour), first.Documents); err != nil || len(p.Documents) != 0 || len(p.Copied) != 2 {
		t.Errorf("the second plan is %+v, %v", p, err)
	}
	if _, err := withPolicy("", allow).read(t, time.Now(), first.Documents); err == nil {
		t.Error("a different policy was accepted")
	}
}

// inOrder returns the same settings for both orders of "Get" and "Put".
func inOrder(a, b string) drive {
	s := withPolicy("minio", strings.Replace(allow, "GetObject", a+`Object","s3:`+b+"Object", 1))
	s["tagging"] = "<Tagging><TagSet><Tag><Key>" + a + "</Key><Value>v</Value></Tag><Tag><Key>" + b + "</Key><Value>v</Value></Tag></TagSet></Tagging>"
	s["lifecycle"] = withRule(`<Filter/>` + expire)["lifecycle"]
	return s
}

func TestOnlyRealChangesCount(t *testing.T) {
	first, err := inOrder("Get", "Put").read(t, time.Now(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if p, err := inOrder("Put", "Get").read(t, time.Now(), first.Documents); err != nil || len(p.Copied) != 3 {
		t.Errorf("a repeated start in another order: %+v, %v", p, err)
	}
	for _, c := range []struct{ setting, old, edited, want string }{
		{"lifecycle", "Enabled", "Disabled", ""},
		{"lifecycle", "7", "70", "lifecycle rules"},
		{"tagging", "<Tag>", "\n <Tag>", ""},
		{"tagging", ">v<", ">w<", "bucket tags"},
		{"policy", "b/*", "b/public/*", "bucket policy"},
	} {
		s := inOrder("Put", "Get")
		s[c.setting] = strings.Replace(s[c.setting], c.old, c.edited, 1)
		for _, current := range []map[metadata.Setting][]byte{first.Documents, nil} { // nil: removed here
			from, to := s.open(t, time.Now(), current)
			if names, err := Changed(t.Context(), from, to, first.Digests); err != nil || strings.Join(names, ",") != c.want {
				t.Errorf("%+v: %q, %v", c, names, err)
			}
		}
	}
}

func TestAPublicBucketTakesOnlyPublicData(t *testing.T) {
	const listing = `{"Effect":"Allow","Principal":"*","Action":"s3:ListBucket","Resource":"arn:aws:s3:::b"}`
	public := map[metadata.Setting][]byte{metadata.SettingPolicy: s3.DownloadPolicy("b")}
	if p, err := withPolicy("minio", listing, allow).read(t, time.Now(), public); err != nil || len(p.Documents)+len(p.Copied) != 0 || len(p.Warnings) != 1 {
		t.Errorf("a public source: %+v, %v", p, err)
	}
	for _, s := range []drive{
		{},
		withPolicy("minio", listing),
		withPolicy("", allow, deny),
		withPolicy("minio", allow, strings.Replace(deny, "Action", "NotAction", 1)),
		withPolicy("minio", strings.Replace(allow, "b/*", "b/a*", 1)),
	} {
		if _, err := s.read(t, time.Now(), public); err == nil {
			t.Errorf("%v would become public", s)
		}
	}
}

func FuzzConversions(f *testing.F) {
	f.Add([]byte(withPolicy("", allow, deny)["policy"]), true)
	f.Add([]byte(withRule(`<Filter/>` + expire)["lifecycle"]), false)
	f.Fuzz(func(t *testing.T, document []byte, minio bool) {
		var err error
		if stored, _, _ := (policyConverter{bucket: "b", minio: minio}).convert(document); stored != nil {
			_, err = s3.Settings{}.Policy(stored)
		} else if stored, _, _ := s3.MigratedLifecycle(document, nil, minio, time.Now()); stored != nil {
			_, err = s3.Settings{}.Lifecycle(stored)
		}
		if err != nil {
			t.Errorf("the stored form is unreadable: %v", err)
		}
	})
}
