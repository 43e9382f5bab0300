package systemd

import (
	"strings"
	"testing"
)

func TestWhyStopped(t *testing.T) {
	const unit, log = "ExecStart={ partd }\nInvocationID=run2\n", "partd: an older error\nlevel=INFO\npartd: open data: denied\nRun chown\n"
	logOf := func(invocation string) string { return map[string]string{"run2": log}[invocation] }
	for shown, want := range map[string]string{
		"":                     "",
		"ActiveState=inactive": "",
		unit + "ActiveState=active\nResult=exit-code":                       "",
		unit + "ActiveState=activating\nResult=success":                     "",
		unit + "ActiveState=inactive\nResult=success":                       "systemctl start partstore",
		unit + "ActiveState=activating\nResult=exit-code":                   "has stopped: open data: denied\nRun chown",
		unit + "ActiveState=failed\nResult=oom-kill":                        "(oom-kill). To see why, run as root: " + ReadJournal,
		unit + "ActiveState=failed\nResult=exit-code\nInvocationID=another": "(exit-code). To see why, run as root: " + ReadJournal,
	} {
		if got := whyStopped(shown, logOf); (got == "") != (want == "") || !strings.HasSuffix(got, want) {
			t.Errorf("%q: got %q, want %q", shown, got, want)
		}
	}
}
