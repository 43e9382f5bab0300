package changes

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/remote"
)

func TestReplicationSettings(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startSite(t, 1)
	user, err := s.Admin(1).AddUser(t.Context(), admin.UserRequest{Name: "delegate"})
	s.Must(err)
	s.ok("PUT", "/copies", "")
	s.addDestination("shared", s.s3URL(1), "copies", false, user.ID)
	s.addDestination("private", s.s3URL(1), "copies", false)
	_, err = s.Admin(1).AddTarget(t.Context(), admin.TargetRequest{Name: "hook", Type: "webhook", URL: &startReceiver(t).URL})
	s.Must(err)

	t.Run("forms", func(t *testing.T) { replicationIsReadAsWritten(t, s.in(t)) })
	t.Run("refusals", func(t *testing.T) { badReplicationIsRefused(t, s.in(t)) })
	t.Run("permissions", func(t *testing.T) { replicationGivesNoNewAccess(t, s.in(t), user.ID) })
	t.Run("QingStor", func(t *testing.T) { qingStorReplicationTakesEffect(t, s.in(t)) })
}

const toShared = "<Destination><Bucket>arn:aws:s3:::shared</Bucket></Destination>"

func replicationIsReadAsWritten(t *testing.T, s site) {
	b := s.newSource("forms")
	const on, tag = "<Status>Enabled</Status>", "<Tag><Key>k</Key><Value>v</Value></Tag>"
	for sent, shown := range map[string]string{
		"<ID>a</ID><Prefix></Prefix>" + on + toShared:                                                                                                                               "",
		"<ID>a</ID><Priority>0</Priority><Filter></Filter>" + on + toShared + markersOn + deletesOn:                                                                                 "",
		"<ID>a</ID><Priority>7</Priority><Filter><Prefix>&lt;p/</Prefix></Filter>" + on + skipExisting + toShared:                                                                   "",
		"<ID>a</ID><Filter>" + tag + "</Filter><Status>Disabled</Status>" + toShared:                                                                                                "",
		"<ID>a</ID><Filter><And><Prefix>p</Prefix>" + tag + "</And></Filter>" + on + toShared:                                                                                       "",
		"<ID>a</ID>" + on + "<Destination><Bucket>arn:minio:replication::shared:copies</Bucket><StorageClass>STANDARD_IA</StorageClass><Metrics>" + on + "</Metrics></Destination>": "",
		on + toShared: "<ID>rule-1</ID>" + on + toShared,

		// As minio-go sends it.
		"<ID>a</ID>" + on + "<Priority>1</Priority>" + markersOn + "<DeleteReplication><Status></Status></DeleteReplication>" + toShared +
			"<Filter><Prefix></Prefix><And><Prefix>p</Prefix></And><Tag></Tag></Filter>" +
			"<SourceSelectionCriteria><ReplicaModifications>" + on + "</ReplicaModifications></SourceSelectionCriteria>" +
			"<ExistingObjectReplication><Status></Status></ExistingObjectReplication>": "<ID>a</ID><Priority>1</Priority><Filter><And><Prefix>p</Prefix></And></Filter>" + on +
			"<SourceSelectionCriteria><ReplicaModifications>" + on + "</ReplicaModifications></SourceSelectionCriteria>" + toShared + markersOn,
	} {
		const role = "<Role>arn:aws:iam::1:role/r</Role>"
		b.replicate(role + "<Rule>" + sent + "</Rule>")
		if shown == "" {
			shown = sent
		}
		if got := b.ok("GET", "", "replication", "").Body; !strings.Contains(got, role+"<Rule>"+shown+"</Rule>") {
			t.Errorf("got %s\nwant the rule %s", got, shown)
		}
	}
	for agent, want := range map[string]int{"aws-cli/2": http.StatusNoContent, "MinIO (linux; amd64) minio-go/v7.0.91": http.StatusOK} {
		if got := s.ok("DELETE", "/forms?replication", "", "User-Agent", agent).Status; got != want {
			t.Errorf("the delete by %s has the status %d, want %d", agent, got, want)
		}
	}
	if _, err := b.try("GET", "", "replication", ""); remote.Code(err) != "ReplicationConfigurationNotFoundError" {
		t.Errorf("after the delete: %v", err)
	}
}

func badReplicationIsRefused(t *testing.T, s site) {
	b := s.newSource("refusals")
	b.replicate(ruleTo("shared", "<ID>kept</ID>"))
	with := func(element string) string {
		return strings.Replace(ruleTo("shared"), "</Destination>", element+"</Destination>", 1)
	}
	for rules, want := range map[string]string{
		"":                                      "MalformedXML",
		"<Rule>" + toShared + "</Rule>":         "MalformedXML",
		"<Rule><Status>Enabled</Status></Rule>": "MalformedXML",
		ruleTo("shared", "<Unknown/>"):          "MalformedXML",
		strings.Replace(ruleTo("shared"), "Enabled", "enabled", 1):                "MalformedXML",
		ruleTo("shared", "<Prefix>a</Prefix><Filter><Prefix>b</Prefix></Filter>"): "MalformedXML",
		ruleTo("shared", "<Filter><Tag><Value>v</Value></Tag></Filter>"):          "InvalidTag",
		ruleTo("unknown"):                      "InvalidRequest",
		ruleTo("hook"):                         "InvalidRequest",
		ruleTo(""):                             "InvalidRequest",
		strings.Repeat(ruleTo("shared"), 1001): "InvalidRequest",
		strings.Repeat(ruleTo("shared", "<ID>a</ID>"), 2):                                               "InvalidRequest",
		ruleTo("shared", "<Priority>-1</Priority>"):                                                     "InvalidRequest",
		strings.Replace(ruleTo("shared"), "arn:aws:s3:::", "", 1):                                       "InvalidRequest",
		strings.Replace(ruleTo("shared:other"), "aws:s3:", "minio:replication", 1):                      "InvalidRequest",
		with("<StorageClass>COLD</StorageClass>"):                                                       "InvalidRequest",
		with("<Account>1</Account>"):                                                                    "NotImplemented",
		with("<ReplicationTime><Status>Enabled</Status></ReplicationTime>"):                             "NotImplemented",
		with("<EncryptionConfiguration><ReplicaKmsKeyID>?</ReplicaKmsKeyID></EncryptionConfiguration>"): "InvalidRequest",
	} {
		if _, err := b.try("PUT", "", "replication", replicationOf(rules)); remote.Code(err) != want {
			t.Errorf("%.200s: %v, want %s", rules, err, want)
		}
	}
	if got := b.ok("GET", "", "replication", "").Body; !strings.Contains(got, "kept") {
		t.Errorf("a refused request changed the setting to %s", got)
	}
}

func replicationGivesNoNewAccess(t *testing.T, s site, user string) {
	owner := s.newSource("guarded")
	key, err := s.Admin(1).AddKey(t.Context(), admin.KeyRequest{User: user})
	s.Must(err)
	client, err := remote.New(remote.Config{Endpoint: s.s3URL(1), Bucket: "guarded", Region: rootKey.Region, AccessKeyID: key.ID, Secret: key.Secret})
	s.Must(err)
	defer client.Close()
	statement := func(effect, action, resource string) string {
		return fmt.Sprintf(`{"Effect":%q,"Principal":{"AWS":%q},"Action":%q,"Resource":"arn:aws:s3:::guarded%s"}`, effect, user, action, resource)
	}
	owner.ok("PUT", "", "policy", `{"Version":"2012-10-17","Statement":[`+statement("Allow", "s3:PutReplicationConfiguration", "")+","+
		statement("Allow", "s3:GetObject", "/open/*")+","+statement("Allow", "s3:GetObject", "/one")+","+statement("Deny", "s3:GetObject", "/open/b/secret/*")+"]}")
	check := func(target, prefix string, want int) {
		t.Helper()
		r, err := bucketClient{client, s}.try("PUT", "", "replication", replicationOf(ruleTo(target, "<Prefix>"+prefix+"</Prefix>")))
		if r.Status != want {
			t.Errorf("%q to %s: status %d, want %d: %v", prefix, target, r.Status, want, err)
		}
	}
	check("shared", "open/a/", http.StatusOK)
	check("private", "open/a/", http.StatusBadRequest) // only the owner may use it
	for _, prefix := range []string{"", "one", "open/", "open/b", "open/b/secret/x"} {
		check("shared", prefix, http.StatusForbidden)
	}
	owner.ok("PUT", "", "versioning", versioningOn)
	check("shared", "open/a/", http.StatusForbidden) // a replica would get the older versions
}

func qingStorReplicationTakesEffect(t *testing.T, s site) {
	source, d := s.newSource("qingstor"), s.addIndependent("independent")
	send := func(method, key string, query url.Values, body string) {
		t.Helper()
		resp, err := s.Client(1).Do(t.Context(), qsclient.Request{Method: method, Bucket: "qingstor", Key: key, Query: query, Body: strings.NewReader(body), Size: int64(len(body))})
		s.Must(err)
		resp.Body.Close()
	}
	source.ok("PUT", "a/before", "", "")
	send("PUT", "", url.Values{"replication": {""}}, `{"rules":[{"id":"q","filters":{"prefix":"a/"},"delete_marker":"enabled","destination":{"bucket":"independent"}}]}`)
	if got := source.ok("GET", "", "replication", "").Body; !strings.Contains(got, skipExisting+"<Destination><Bucket>arn:aws:s3:::independent</Bucket></Destination>"+markersOn+deletesOn) {
		t.Errorf("S3 shows %s", got)
	}
	source.ok("PUT", "a/deleted", "", "")
	source.awaitIdle()
	source.ok("DELETE", "a/deleted", "", "")
	for position, text := range []string{"a", "b", "c"} { // parts that S3 finds too small
		send("POST", "a/log", url.Values{"append": {""}, "position": {fmt.Sprint(position)}}, text)
	}
	source.awaitIdle()
	if got := d.ok("GET", "a/log", "", "").Body; got != "abc" || d.has("a/before") || d.has("a/deleted") {
		t.Errorf("the destination has the log %q, or too much", got)
	}
}
