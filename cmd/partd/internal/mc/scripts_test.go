package mc

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"encoding/xml"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/node/admin"
)

var update = flag.Bool("update", false, "rewrite testdata/*.golden with what MinIO's mc leaves; needs MC")

// startNode starts a node that has the notification target "hook".
func startNode(t *testing.T) testnodes.S3 {
	t.Helper()
	c := testcluster.Start(t, 1, layout.Scheme{})
	_, err := c.Admin(1).AddTarget(t.Context(), admin.TargetRequest{Name: "hook", Type: "webhook", URL: new(serve(t, func(http.ResponseWriter, *http.Request) {}))})
	must(t, err)
	return c.S3(1)
}

// hostOf returns a value for MC_HOST_ALIAS.
func hostOf(node testnodes.S3) string {
	return strings.Replace(node.URL, "://", "://"+node.Key.AccessKeyID+":"+node.Key.Secret+"@", 1)
}

func TestScripts(t *testing.T) {
	runScripts(t, false, func(t *testing.T, environ, args []string) (string, error) { return run(t.Context(), environ, args...) })
}

// The expected results of TestScripts are those of MinIO's mc.
func TestScriptsWithMinIOsClient(t *testing.T) {
	program := os.Getenv("MC")
	if program == "" {
		t.Skip("opt-in: set MC to the path of MinIO's mc")
	}
	runScripts(t, true, func(t *testing.T, environ, args []string) (string, error) {
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Env = append(environ, "MC_UPDATE=off", "PATH="+os.Getenv("PATH"))
		out, err := cmd.CombinedOutput()
		return string(out), err
	})
}

// runScripts runs testdata/NAME.txt, and compares the buckets NAME-* and the folder "out" with NAME.golden.
// A line is one of:
//
//	mc ARGUMENTS     must succeed, or with "! " in front, fail
//	mc OLD => mc NEW the same; MinIO's mc runs NEW, because it drops or ignores OLD
//	> TEXT           is in the output of the last command
//	VERB PATH TEXT   changes a local file
func runScripts(t *testing.T, minio bool, mc func(t *testing.T, environ, args []string) (string, error)) {
	node := startNode(t)
	testdata, err := filepath.Abs("testdata")
	must(t, err)
	for _, name := range []string{"aliases", "buckets", "policies", "rules", "copies", "mirrors"} {
		t.Run(name, func(t *testing.T) {
			script, err := os.ReadFile(filepath.Join(testdata, name+".txt"))
			must(t, err)
			t.Chdir(t.TempDir())
			environ := []string{"HOME=" + t.TempDir(), "MC_HOST_s=" + hostOf(node), "MC_HOST_t=" + hostOf(node)}
			variables := strings.NewReplacer("$URL", node.URL, "$KEY", node.Key.AccessKeyID, "$SECRET", node.Key.Secret)
			var output string
			for line := range strings.Lines(variables.Replace(string(script))) {
				line, mustFail := strings.CutPrefix(strings.TrimSpace(line), "! ")
				switch verb, rest, _ := strings.Cut(line, " "); verb {
				case "#":
				case ">":
					if !strings.Contains(output, rest) {
						t.Errorf("%q is not in the output:\n%s", rest, output)
					}
				case "mc":
					spellings := strings.Split(rest, " => mc ")
					if minio {
						slices.Reverse(spellings)
					}
					if output, err = mc(t, environ, strings.Fields(spellings[0])); (err != nil) != mustFail {
						t.Errorf("%s: %v, want failure: %t\n%s", line, err, mustFail, output)
					}
				default:
					changeFile(t, verb, rest)
				}
			}
			got, golden := describeBuckets(t, node, name+"-")+describeFolder(t, "out"), filepath.Join(testdata, name+".golden")
			if *update && minio {
				must(t, os.WriteFile(golden, []byte(got), 0o644))
			}
			want, err := os.ReadFile(golden)
			must(t, err)
			if got != string(want) {
				t.Errorf("the result differs from %s.golden.\nOnly in the result:\n%sOnly in the file:\n%s", name, linesOnlyIn(got, string(want)), linesOnlyIn(string(want), got))
			}
		})
	}
}

func linesOnlyIn(text, other string) (only string) {
	for line := range strings.Lines(text) {
		if !strings.Contains("\n"+other, "\n"+line) {
			only += line
		}
	}
	return only
}

func changeFile(t *testing.T, verb, rest string) {
	t.Helper()
	switch path, text, _ := strings.Cut(rest, " "); verb {
	case "write":
		writeFile(t, path, text)
	case "large": // two parts
		data := make([]byte, minPartSize+1<<20)
		rand.NewChaCha8([32]byte{}).Read(data)
		writeFile(t, path, string(data))
	case "future":
		must(t, os.Chtimes(path, time.Time{}, time.Now().Add(time.Hour)))
	case "remove":
		must(t, os.Remove(path))
	default:
		t.Fatalf("unknown verb %q", verb)
	}
}

var generatedXML = regexp.MustCompile(`<\?xml.*\?>\n| xmlns="[^"]*"|<(ID|Id)>[^<]*</(ID|Id)>|<Filter><S3Key></S3Key></Filter>`)

// describeBuckets reads the settings and objects of buckets, without the code under test.
func describeBuckets(t *testing.T, node testnodes.S3, prefix string) string {
	t.Helper()
	get := func(target string) testnodes.Response {
		r, err := node.Do(t.Context(), http.MethodGet, target, "")
		if err != nil || r.Status != http.StatusOK && r.Status != http.StatusNotFound {
			t.Fatalf("GET %s: %+v, %v", target, r, err)
		}
		return r
	}
	var all struct {
		Names []string `xml:"Buckets>Bucket>Name"`
	}
	must(t, xml.Unmarshal([]byte(get("/").Body), &all))
	var b strings.Builder
	for _, bucket := range all.Names {
		if !strings.HasPrefix(bucket, prefix) {
			continue
		}
		fmt.Fprintln(&b, bucket)
		for _, setting := range []string{"versioning", "object-lock", "lifecycle", "notification"} {
			r := get("/" + bucket + "?" + setting)
			if text := generatedXML.ReplaceAllString(r.Body, ""); r.Status == http.StatusOK && strings.Count(text, "<") > 2 {
				fmt.Fprintln(&b, bucket, text)
			}
		}
		if r := get("/" + bucket + "?policy"); r.Status == http.StatusOK {
			for _, statement := range sortedStatements(t, r.Body) {
				fmt.Fprintln(&b, bucket, statement)
			}
		}
		var listed struct {
			Keys []string `xml:"Contents>Key"`
		}
		must(t, xml.Unmarshal([]byte(get("/"+bucket+"?list-type=2").Body), &listed))
		for _, key := range listed.Keys {
			r := get("/" + bucket + "/" + url.PathEscape(key))
			var headers []string
			for name := range r.Header {
				if name == "Content-Type" || name == "Cache-Control" || name == "X-Amz-Tagging-Count" || strings.HasPrefix(name, "X-Amz-Meta-") {
					headers = append(headers, name+"="+r.Header.Get(name))
				}
			}
			slices.Sort(headers)
			fmt.Fprintf(&b, "%s/%s %s %s\n", bucket, key, describeData([]byte(r.Body)), headers)
		}
	}
	return b.String()
}

func sortedStatements(t *testing.T, policy string) (statements []string) {
	t.Helper()
	var document struct{ Statement []map[string]any }
	must(t, json.Unmarshal([]byte(policy), &document))
	for _, s := range document.Statement {
		text, err := json.Marshal(s)
		must(t, err)
		statements = append(statements, string(text))
	}
	slices.Sort(statements)
	return statements
}

func describeFolder(t *testing.T, dir string) (text string) {
	t.Helper()
	if !isDir(dir) {
		return ""
	}
	must(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		text += path + " " + describeData(data) + "\n"
		return err
	}))
	return text
}

func describeData(data []byte) string {
	if len(data) > 100 || bytes.ContainsRune(data, '\n') {
		return fmt.Sprintf("sha256:%.8x", sha256.Sum256(data))
	}
	return fmt.Sprintf("%q", data)
}
