package changes

import (
	"encoding/xml"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// temporaryKey returns the settings of a target with credentials from the site's STS API.
func (s site) temporaryKey(name string) admin.TargetRequest {
	const form = "Action=AssumeRole&Version=2011-06-15&RoleSessionName=test"
	r, err := http.NewRequestWithContext(s.T.Context(), http.MethodPost, s.s3URL(1)+"/", strings.NewReader(form))
	s.Must(err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	rootKey.SignSTS(r, []byte(form), time.Now())
	resp, err := s.Client(1).HTTP.Do(r)
	s.Must(err)
	defer resp.Body.Close()
	var issued struct {
		ID     string `xml:"AssumeRoleResult>Credentials>AccessKeyId"`
		Secret string `xml:"AssumeRoleResult>Credentials>SecretAccessKey"`
		Token  string `xml:"AssumeRoleResult>Credentials>SessionToken"`
	}
	if err := xml.NewDecoder(resp.Body).Decode(&issued); err != nil || issued.Token == "" {
		s.T.Fatalf("AssumeRole: status %d, %v", resp.StatusCode, err)
	}
	return admin.TargetRequest{Name: name, AccessKeyID: &issued.ID, Secret: &issued.Secret, SessionToken: &issued.Token}
}

func TestCopiesUseVirtualHostsAndSessionTokens(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, other := startSite(t, 1), startSite(t, 1)
	other.ok("PUT", "/hosted", "")
	d := s.addDestination("hosted", other.s3URL(1), "hosted", false)
	targets, err := s.Admin(1).Targets(t.Context())
	s.Must(err)
	change := other.temporaryKey("hosted")
	named := strings.Replace(targets.Targets[0].URL, "127.0.0.1", "localhost", 1)
	change.URL, change.VirtualHost = &named, new(true)
	_, err = s.Admin(1).UpdateTarget(t.Context(), change)
	s.Must(err)
	inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if !strings.HasPrefix(r.Host, "hosted.localhost:") || r.Header.Get("X-Amz-Security-Token") != *change.SessionToken {
			t.Errorf("%s %s went to %s, or without the token", r.Method, r.URL, r.Host)
		}
		store.ServeHTTP(w, r)
	}, d)

	source := s.newSource("source")
	for _, key := range []string{"plain", "hosted/sp ace+%41", "a//b"} {
		source.ok("PUT", key, "", key)
	}
	source.replicate(ruleTo("hosted"))
	source.awaitAgreement("after the first scan", d)

	_, err = s.Admin(1).StartMigrationFor(t.Context(), admin.MigrationStart{Bucket: "back", From: "hosted"})
	s.Must(err)
	(&migration{site: s, name: "back"}).await(admin.MigrationCopied)
	s.wantVerified(admin.VerifyRequest{Bucket: "back", Target: "hosted", Bytes: true}, "current: 3 equal")
}
