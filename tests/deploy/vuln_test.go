package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The script checks a small program against local databases.
func TestVulnPassesOnlyAfterACleanCheck(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":                      "module example.com/small\n\ngo 1.27.0\n",
		"cmd/small/main.go":           `package main; import "errors"; func main() { println(errors.New("")) }`,
		"clean/index/modules.json":    `[]`,
		"clean/index/db.json":         `{}`,
		"affected/index/modules.json": `[{"path": "stdlib", "vulns": [{"id": "GO-0000-0001"}]}]`,
		"affected/index/db.json":      `{}`,
		"affected/ID/GO-0000-0001.json": `{"id": "GO-0000-0001", "database_specific": {}, "affected": [{
			"package": {"name": "stdlib", "ecosystem": "Go"},
			"ranges": [{"type": "SEMVER", "events": [{"introduced": "0"}]}],
			"ecosystem_specific": {"imports": [{"path": "errors", "symbols": ["New"]}]}}]}`,
	} {
		must(t, os.MkdirAll(filepath.Dir(dir+"/"+name), 0o700))
		must(t, os.WriteFile(dir+"/"+name, []byte(text), 0o600))
	}
	run(t, "cp", "-r", root+"/scripts", dir)

	run(t, "env", "VULNDB="+dir+"/clean", dir+"/scripts/vuln")
	for database, want := range map[string]string{"affected": "can reach known vulnerabilities", "missing": "nothing was checked"} {
		if _, err := try("env", "VULNDB="+dir+"/"+database, dir+"/scripts/vuln"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s database: got %v, want %q", database, err, want)
		}
	}
}
