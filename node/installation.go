package node

import (
	"cmp"
	"os"
	"os/user"
	"regexp"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/host/nextboot"
	"github.com/partstore/partstore/node/admin"
)

// service returns the systemd service that runs this process, if any.
func (c Config) service() nextboot.Service {
	return nextboot.Named(os.DirFS("/"), c.installation().Unit)
}

// installation finds out how this process is run. Only advice and the checks of the next boot depend on it, so whatever
// cannot be read is left out.
func (c Config) installation() admin.Installation {
	in := admin.Installation{Container: c.InContainer}
	if uid := os.Geteuid(); uid > 0 {
		in.Owner = strconv.Itoa(uid)
		if account, err := user.LookupId(in.Owner); err == nil && !c.InContainer {
			in.Owner = account.Username + ":"
		}
	}
	switch {
	case c.InContainer && os.Getenv("KUBERNETES_SERVICE_HOST") != "":
		namespace, _ := os.ReadFile("/var/run/secrets/kubernetes.io/serviceaccount/namespace")
		in.Kubernetes = true
		in.Namespace = cmp.Or(os.Getenv("POD_NAMESPACE"), strings.TrimSpace(string(namespace))) // the chart mounts no service account
	case c.InContainer:
		in.Compose = c.Advertise == c.Name // Compose makes a service's name its host name
	case startedBySystemd():
		groups, _ := os.ReadFile("/proc/self/cgroup")
		if match := systemService.FindSubmatch(groups); match != nil {
			in.Unit = string(match[1])
		}
	}
	return in
}

// systemService does not match user services or instances of a template, whose commands differ between nodes.
var systemService = regexp.MustCompile(`(?m)/system\.slice/([\w.-]+)\.service$`)

// startedBySystemd is false for a process that has only inherited the variables of a service, such as a CI runner.
func startedBySystemd() bool {
	if pid := os.Getenv("SYSTEMD_EXEC_PID"); pid != "" { // since systemd 248
		return pid == strconv.Itoa(os.Getpid())
	}
	return os.Getenv("INVOCATION_ID") != "" && os.Getppid() == 1
}
