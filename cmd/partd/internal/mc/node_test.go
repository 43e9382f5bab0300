package mc

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testnodes"
)

// These cases have no counterpart in the scripts, because MinIO's mc behaves differently.
func TestWithANode(t *testing.T) {
	node := startNode(t)
	for name, test := range map[string]func(*testing.T, shell, testnodes.S3){
		"downloads": downloadsStayInTheirTarget,
		"rules":     rulesAreAddedOnce,
		"policies":  otherStatementsAreKept,
		"removal":   removalReachesEveryKeyAndReportsLocks,
		"aborts":    aFailedUploadIsAborted,
		"headers":   attributesApplyOrAreRefused,
		"paths":     pathsFromScriptsGiveOrdinaryKeys,
		"snowball":  aStoredSnowballArchiveIsCopied,
		"encrypted": aCopyBetweenAliasesStaysEncrypted,
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			sh := newShell(t, "MC_HOST_s="+hostOf(node))
			sh.ok("mb s/" + name)
			test(t, sh, node)
		})
	}
}

func send(t *testing.T, node testnodes.S3, method, target, body string, header ...string) string {
	t.Helper()
	r, err := node.OK(t.Context(), method, target, body, header...)
	must(t, err)
	return r.Body
}

func downloadsStayInTheirTarget(t *testing.T, sh shell, node testnodes.S3) {
	outside := t.TempDir()
	writeFile(t, filepath.Join(outside, "file"), "mine")
	for _, key := range []string{"../escaped", "a/../../escaped", outside + "/absolute", "folder-link/file", "file-link", "safe"} {
		send(t, node, http.MethodPut, "/downloads/"+url.PathEscape(key), "theirs")
	}
	must(t, os.Mkdir("out", 0o755))
	must(t, os.Symlink(outside, "out/folder-link"))
	must(t, os.Symlink(filepath.Join(outside, "file"), "out/file-link"))
	sh.fails("cp -r s/downloads/ out", "not a safe file name")
	sh.fails("mirror --overwrite --remove s/downloads out", "not a safe file name")
	must(t, os.Remove("out/folder-link"))
	must(t, os.Remove("out/file-link"))
	if got, want := describeFolder(t, ".")+describeFolder(t, outside), "out/safe \"theirs\"\n"+outside+"/file \"mine\"\n"; got != want {
		t.Errorf("the files are\n%swant\n%s", got, want)
	}
}

func aCopyBetweenAliasesStaysEncrypted(t *testing.T, _ shell, node testnodes.S3) {
	sh := newShell(t, "MC_HOST_s="+hostOf(node), "MC_HOST_other="+hostOf(node))
	copiedWith := func(algorithm, want string) {
		t.Helper()
		send(t, node, http.MethodPut, "/encrypted/source", "secret", "X-Amz-Server-Side-Encryption", algorithm)
		sh.ok("cp s/encrypted/source other/encrypted/copy")
		r, err := node.OK(t.Context(), http.MethodGet, "/encrypted/copy", "")
		must(t, err)
		if got := r.Header.Get("X-Amz-Server-Side-Encryption"); got != want || r.Body != "secret" {
			t.Errorf("the copy of an object with %s is %q with %q, want %s", algorithm, r.Body, got, want)
		}
	}
	copiedWith("AES256", "AES256")
	copiedWith("aws:kms", "aws:kms")
	send(t, node, http.MethodPut, "/encrypted?encryption", `<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>
		<SSEAlgorithm>aws:kms</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>`)
	copiedWith("AES256", "aws:kms")
}

func aStoredSnowballArchiveIsCopied(t *testing.T, _ shell, node testnodes.S3) {
	send(t, node, http.MethodPut, "/snowball/plain", "tar")
	sh := newShell(t, "MC_HOST_s="+hostOf(node), "MC_HOST_other="+hostOf(node))
	sh.ok("cp --attr Snowball-Auto-Extract=true s/snowball/plain s/snowball/marked")
	sh.ok("cp s/snowball/marked other/snowball/copy")
	if got := send(t, node, http.MethodGet, "/snowball/copy", ""); got != "tar" {
		t.Errorf("the copy is %q", got)
	}
	sh.fails("cp --attr Snowball-Auto-Extract=true s/snowball/plain other/snowball/copy", "Snowball uploads")
}

func rulesAreAddedOnce(t *testing.T, sh shell, node testnodes.S3) {
	const extension = "<DelMarkerExpiration><Days>4</Days></DelMarkerExpiration>"
	send(t, node, http.MethodPut, "/rules?lifecycle", "<LifecycleConfiguration><Rule><ID>a</ID><Status>Enabled</Status>"+extension+"</Rule></LifecycleConfiguration>")
	for _, date := range []string{"2100-01-01", "2200-01-01"} {
		sh.ok("ilm rule add --expire-days 3 s/rules")
		sh.ok("ilm add --id dated --disable --expiry-date " + date + " s/rules")
		sh.ok("event add s/rules arn:aws:sns:::hook")
	}
	got := describeBuckets(t, node, "rules")
	for text, want := range map[string]int{"<Rule>": 3, extension: 1, "2100-": 0, "2200-": 1, "Disabled": 1, "<TopicConfiguration>": 1} {
		if strings.Count(got, text) != want {
			t.Errorf("want %s %d times in %s", text, want, got)
		}
	}
}

func otherStatementsAreKept(t *testing.T, sh shell, node testnodes.S3) {
	const policy = `{"Version":"2012-10-17","Statement":[
		{"Effect":"Deny","Principal":"*","Action":"s3:DeleteObject","NotResource":"arn:aws:s3:::policies/tmp/*"},
		{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::policies/*","Condition":{"IpAddress":{"aws:SourceIp":"192.0.2.0/24"}}},
		{"Sid":"Drop","Effect":"Allow","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::policies/drop/*"}]}`
	send(t, node, http.MethodPut, "/policies?policy", policy)
	before, anonymous := describeBuckets(t, node, "policies"), node.As("", "")
	sh.ok("anonymous set download s/policies")
	sh.ok("anonymous set download s/policies/open/")
	if out := sh.ok("anonymous set none s/policies"); !strings.Contains(out, "still apply") || !strings.Contains(out, "still list") {
		t.Errorf("no warning in %q", out)
	}
	sh.ok("anonymous set none s/policies/open/")
	sh.ok("anonymous set download s/policies/open/")
	send(t, anonymous, http.MethodGet, "/policies?prefix=open/", "")
	if r, err := anonymous.Do(t.Context(), http.MethodGet, "/policies", ""); err != nil || r.Status != http.StatusForbidden {
		t.Errorf("anyone can still list the whole bucket: %d, %v", r.Status, err)
	}
	sh.ok("anonymous set none s/policies/open/")
	if after := describeBuckets(t, node, "policies"); linesOnlyIn(before, after) != "" {
		t.Errorf("the policy lost %s", linesOnlyIn(before, after))
	}
	sh.ok("anonymous set none s/policies/drop/")
	if after := describeBuckets(t, node, "policies"); strings.Contains(after, "s3:PutObject") || linesOnlyIn(after, before) != "" {
		t.Errorf("the policy still grants too much: %s", after)
	}
}

func removalReachesEveryKeyAndReportsLocks(t *testing.T, sh shell, node testnodes.S3) {
	sh.ok("version enable s/removal")
	for _, key := range []string{"a%01b", "line%0Abreak", "a%2Bb%20c", "one", "one", "one-more"} {
		send(t, node, http.MethodPut, "/removal/"+key, "x")
	}
	sh.ok("rm --versions --force s/removal/one")
	if out := sh.ok("ls s/removal"); strings.Count(out, "\n") != 4 || !strings.Contains(out, " a+b c\n") {
		t.Errorf("the listing is %q", out)
	}
	sh.ok("rm -r --force --versions s/removal")
	sh.ok("rb s/removal")

	if out := sh.ok("mb s/locked") + sh.ok("mb -p --with-lock s/locked"); !strings.Contains(out, "without object lock") {
		t.Errorf("no warning in %q", out)
	}
	sh.ok("mb --with-lock s/held")
	send(t, node, http.MethodPut, "/held/key", "x", "X-Amz-Object-Lock-Legal-Hold", "ON")
	sh.fails("rb --force s/held", "refused deletes: 1")
}

func attributesApplyOrAreRefused(t *testing.T, sh shell, node testnodes.S3) {
	writeFile(t, "file", "x")
	sh.ok("mb --with-lock s/retained")
	sh.ok("cp --attr X-Amz-Object-Lock-Mode=COMPLIANCE;X-Amz-Object-Lock-Retain-Until-Date=2100-01-01T00:00:00Z file s/retained")
	sh.fails("rm --versions --force s/retained/file", "refused deletes: 1")
	sh.fails("cp --attr X-Amz-Grant-Read=id=someone file s/headers", "X-Amz-Grant-Read is not supported")

	sh.ok("version enable s/headers")
	sh.ok("cp --attr X-Amz-Server-Side-Encryption=AES256 file s/headers")
	if out := sh.ok("stat s/headers/file"); !strings.Contains(out, "VersionID : ") || !strings.Contains(out, "Encryption: AES256") {
		t.Errorf("stat prints %q", out)
	}
	sh.ok("rm s/headers/file")
	if versions := send(t, node, http.MethodGet, "/headers?versions", ""); !strings.Contains(versions, "<Version>") {
		t.Errorf("rm deleted the version: %s", versions)
	}
}

func pathsFromScriptsGiveOrdinaryKeys(t *testing.T, sh shell, node testnodes.S3) {
	must(t, os.MkdirAll("site/empty", 0o755))
	must(t, os.MkdirAll("site/lost+found", 0o755))
	writeFile(t, "site/file", "x")
	writeFile(t, "site/lost+found/file", "x")
	sh.ok("cp -r site/empty site/file s/paths//")
	sh.ok("mirror site s/paths//copy")
	sh.fails("cp site/file s/paths/.", `contains "."`)
	sh.fails("mb s/paths/../other", `contains "."`)
	sh.fails("rb --force s/paths/co", "does not exist")
	for _, command := range []string{"rm -r --force", "rb --force", "mirror --remove site/empty"} {
		sh.fails(command+" s/paths//", "empty folder name")
	}
	keys := regexp.MustCompile(`<Key>[^<]*`).FindAllString(send(t, node, http.MethodGet, "/paths", ""), -1)
	if got := strings.Join(keys, ""); got != "<Key>copy/file<Key>copy/lost+found/file<Key>file" {
		t.Errorf("the keys are %s", got)
	}
}

func aFailedUploadIsAborted(t *testing.T, sh shell, node testnodes.S3) {
	target, err := url.Parse(node.URL)
	must(t, err)
	proxy, through := httputil.NewSingleHostReverseProxy(target), node
	through.URL = serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("partNumber") {
			refuse(w, http.StatusForbidden, "QuotaExceeded")
		} else {
			proxy.ServeHTTP(w, r)
		}
	})
	changeFile(t, "large", "file")
	sh.environ = append(sh.environ, "MC_HOST_s="+hostOf(through))
	sh.fails("cp file s/aborts", "QuotaExceeded")
	if uploads := send(t, node, http.MethodGet, "/aborts?uploads", ""); strings.Contains(uploads, "<Upload>") {
		t.Errorf("the upload is still open: %s", uploads)
	}
}

func TestABrokenDownloadKeepsTheOldFile(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "file", "old")
	sh := newShell(t, "MC_HOST_s="+serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		w.Write([]byte("the start"))
	}))
	sh.fails("cp s/bucket/key file", "unexpected EOF")
	if got := describeFolder(t, "."); got != "file \"old\"\n" {
		t.Errorf("the files are %s", got)
	}
}

func TestListingsFollowEveryPage(t *testing.T) {
	var deletes strings.Builder
	sh := newShell(t, "MC_HOST_s="+serve(t, func(w http.ResponseWriter, r *http.Request) {
		page := "<IsTruncated>true</IsTruncated><NextContinuationToken>a b</NextContinuationToken><NextKeyMarker>a+b</NextKeyMarker>"
		key := "first%01"
		if query := r.URL.Query(); query.Get("continuation-token") == "a b" || query.Get("key-marker") == "a b" {
			page, key = "", "second%01"
		}
		if r.Method == http.MethodDelete {
			deletes.WriteString(r.URL.Path + " ")
			return
		}
		w.Write([]byte("<Result><EncodingType>url</EncodingType>" + page + "<Contents><Key>" + key + "</Key></Contents><Version><Key>" + key + "</Key></Version></Result>"))
	}))
	if out := sh.ok("ls s/bucket"); !strings.Contains(out, "first") || !strings.Contains(out, "second") {
		t.Errorf("the listing is %q", out)
	}
	if sh.ok("rb --force s/bucket"); deletes.String() != "/bucket/first\x01 /bucket/second\x01 /bucket " {
		t.Errorf("the deletes are %q", deletes.String())
	}
}
