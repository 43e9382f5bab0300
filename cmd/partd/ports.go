package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/partstore/partstore/internal/host/systemd"
)

// firstUnprivilegedPort returns the lowest port on which every user may listen.
func firstUnprivilegedPort() int {
	b, _ := os.ReadFile("/proc/sys/net/ipv4/ip_unprivileged_port_start") // old kernels lack it
	if port, err := strconv.Atoi(strings.TrimSpace(string(b))); err == nil {
		return port
	}
	return 1024
}

// portProblems says so if a value is a listen address whose port the service may not use.
func (s *service) portProblems(v value, unprivileged int) []string {
	_, text, _ := net.SplitHostPort(v.text) // "auto" and "off" have no port
	port, _ := strconv.Atoi(text)
	if !strings.HasSuffix(v.key, "_listen") || port == 0 || port >= unprivileged {
		return nil
	}
	has := func(property string) bool { return slices.Contains(s.words(property), "cap_net_bind_service") }
	if has("CapabilityBoundingSet") && (s.account.uid == 0 || has("AmbientCapabilities")) {
		return nil
	}
	return []string{fmt.Sprintf(`%s: the unit does not let the service listen on port %d, so the node will not start; use a port from %d up, or run "systemctl edit %s" `+
		`and add AmbientCapabilities=CAP_NET_BIND_SERVICE and CapabilityBoundingSet=CAP_NET_BIND_SERVICE under [Service]`, v.key, port, unprivileged, systemd.Unit)}
}

// addressCautions lists the consequences of a new listen address. A port that is in use is no error,
// because the running node, or a program that it is about to replace, may have it.
func addressCautions(v value, before []value) (warnings []string) {
	_, port, err := net.SplitHostPort(v.text)
	if !strings.HasSuffix(v.key, "_listen") || err != nil {
		return nil
	}
	if url, _ := localURL(v.text); v.key == "admin_listen" && url != "http://"+defaults.node.AdminListen {
		warnings = append(warnings, "admin_listen: after the restart, partctl needs the new address: export PARTSTORE_ADMIN="+url)
	}
	if slices.ContainsFunc(before, func(old value) bool {
		if old.text == "auto" { // the node has probably taken the usual port
			old.text = map[string]string{"s3_listen": defaultS3Listen, "console_listen": ":9001"}[old.key]
		}
		return strings.HasSuffix(old.key, "_listen") && strings.HasSuffix(old.text, ":"+port)
	}) {
		return warnings
	}
	if probe, err := net.Listen("tcp", v.text); err == nil {
		probe.Close()
	} else if errors.Is(err, syscall.EADDRINUSE) {
		warnings = append(warnings, fmt.Sprintf(`%s: port %s is in use. Unless it is this node that has it, the node will not start; "ss -ltnp" shows the program`, v.key, port))
	}
	return warnings
}
