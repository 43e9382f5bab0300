package main

import (
	"strings"
	"testing"
)

// An init container runs its script at every start, so the second run must succeed too.
func TestAnInitScriptGivesEachKeyItsPermissions(t *testing.T) {
	url, _ := startServer(t, t.TempDir(), "files other")
	environ := []string{"HOME=" + t.TempDir(), "MC_HOST_m=" + strings.Replace(url, "://", "://minioadmin:minioadmin@", 1)}
	policy := func(action string) string {
		return writeFile(t, `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["`+action+`"],"Resource":["arn:aws:s3:::files/*"]}]}`)
	}
	admin := func(want int, line string) string {
		t.Helper()
		status, stdout, stderr := partd(t, environ, strings.Fields("mc admin "+line)...)
		if status != want {
			t.Fatalf("%s: status %d, want %d: %s", line, status, want, stderr)
		}
		return stdout
	}
	for _, keyStatus := range []int{exitDone, exitError} { // as in MinIO, a key is created only once
		admin(exitDone, "user add m application application")
		admin(exitDone, "policy create m files "+policy("s3:*"))
		admin(exitDone, "policy attach m files --user application")
		admin(exitDone, "user add m reporting reporting")
		admin(exitDone, "group add m readers reporting")
		admin(exitDone, "policy set m readonly group=readers")
		admin(keyStatus, "user svcacct add m application --access-key download --secret-key download --policy "+policy("s3:GetObject"))
	}
	admin(exitError, "policy attach m missing --user application")
	for line, want := range map[string]string{
		"user list m": "reporting", "user info m application": "PolicyName: files", "group info m readers": "Members: reporting",
		"policy info m files": `"s3:*"`, "user svcacct info m download": "Policy: embedded",
	} {
		if out := admin(exitDone, line); !strings.Contains(out, want) {
			t.Errorf("%s printed %q, want %q", line, out, want)
		}
	}

	expectS3(t, "application", "PUT", url+"/files/a", 200)
	expectS3(t, "application", "PUT", url+"/other/a", 403)
	for _, key := range []string{"reporting", "download"} {
		expectS3(t, key, "GET", url+"/files/a", 200)
		expectS3(t, key, "PUT", url+"/files/a", 403)
	}
	admin(exitDone, "user disable m reporting")
	expectS3(t, "reporting", "GET", url+"/files/a", 403)
	admin(exitDone, "user remove m application")
	expectS3(t, "download", "GET", url+"/files/a", 403)
}
