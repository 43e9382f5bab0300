package systemd

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// ReadJournal is the command that shows the end of the service's log.
const ReadJournal = "journalctl -u " + Unit + " -n 20"

// errorPrefix begins the last message of a partd that exits with an error.
const errorPrefix = "partd: "

// WhyStopped says why the service does not run. It returns "" if it runs, or if this machine has no such service.
func WhyStopped(ctx context.Context) string {
	return whyStopped(Show(ctx), func(invocation string) string { return lastLog(ctx, invocation) })
}

func whyStopped(shown string, logOf func(invocation string) string) string {
	properties := map[string]string{}
	for line := range strings.Lines(shown) {
		name, text, _ := strings.Cut(strings.TrimSpace(line), "=")
		properties[name] = text
	}
	state, result := properties["ActiveState"], properties["Result"]
	switch failed := result != "" && result != "success"; {
	case properties["ExecStart"] == "" || state == "active" || state == "deactivating":
		return ""
	case !failed && state == "inactive":
		return "the service has stopped, or was never started. To start it, run: systemctl start " + Unit
	case !failed:
		return ""
	}
	log := "\n" + logOf(properties["InvocationID"])
	if i := strings.LastIndex(log, "\n"+errorPrefix); i >= 0 && result == "exit-code" {
		return "the service has stopped: " + strings.TrimSpace(log[i+len("\n"+errorPrefix):])
	}
	return fmt.Sprintf("the service has stopped (%s). To see why, run as root: %s", result, ReadJournal)
}

// lastLog returns what partd has logged last in one run of the service. An account that may not read the journal gets nothing.
func lastLog(ctx context.Context, invocation string) string {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	args := []string{"--quiet", "--no-pager", "--output=cat", "--lines=20", "--identifier=partd", "--unit=" + Unit}
	if invocation != "" {
		args = append(args, "_SYSTEMD_INVOCATION_ID="+invocation)
	}
	out, _ := exec.CommandContext(ctx, "journalctl", args...).Output()
	return string(out)
}
