package links

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// InterfaceSpeed returns the bytes per second that Linux reports for the interface with an IP address.
// It returns 0 if that is unknown, as it is for loopback and most virtual interfaces.
func InterfaceSpeed(ip net.IP) float64 { return interfaceSpeed("/sys/class/net", ip) }

func interfaceSpeed(sysfs string, ip net.IP) float64 {
	interfaces, _ := net.Interfaces() // without them, the speed is unknown
	for _, i := range interfaces {
		addrs, _ := i.Addrs()
		if slices.ContainsFunc(addrs, func(a net.Addr) bool { n, ok := a.(*net.IPNet); return ok && n.IP.Equal(ip) }) {
			text, _ := os.ReadFile(filepath.Join(sysfs, i.Name, "speed"))
			megabits, _ := strconv.Atoi(strings.TrimSpace(string(text)))
			return float64(max(megabits, 0)) * 1e6 / 8
		}
	}
	return 0
}
