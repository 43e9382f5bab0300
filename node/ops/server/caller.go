package server

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"strings"
)

// checkCaller returns nil if the request comes from root or from the account that runs this
// process. It asks the kernel who owns the client's socket, and believes nothing in the request.
func checkCaller(r *http.Request) error {
	uid, err := callerUID(r)
	switch {
	case err != nil:
		return fmt.Errorf("the caller's account is unknown (%w)", err)
	case uid != 0 && uid != os.Geteuid():
		return fmt.Errorf("the caller has uid %d", uid)
	}
	return nil
}

var errNoSocket = errors.New("no local process has the connection open")

func callerUID(r *http.Request) (int, error) {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	client, err := netip.ParseAddrPort(r.RemoteAddr)
	if !ok || err != nil {
		return 0, errNoSocket
	}
	for _, path := range []string{"/proc/net/tcp", "/proc/net/tcp6"} { // an IPv6 socket can connect to an IPv4 address
		table, err := os.Open(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return 0, err
		}
		uid, err := socketOwner(table, client, local.AddrPort())
		_ = table.Close() // it was only read
		if errors.Is(err, errNoSocket) {
			continue
		}
		if err == nil && isUnmapped(uid) {
			err = errors.New("it may be outside this user namespace")
		}
		return uid, err
	}
	return 0, errNoSocket
}

// socketOwner finds the socket that is connected from one address to another in a table
// with the format of /proc/net/tcp, and returns its owner.
func socketOwner(table io.Reader, from, to netip.AddrPort) (uid int, err error) {
	const localField, remoteField, uidField, inodeField = 1, 2, 7, 9
	lines := bufio.NewScanner(table)
	for lines.Scan() {
		f := strings.Fields(lines.Text())
		// A socket that its process has closed has no inode, and is listed with uid 0.
		if len(f) > inodeField && f[inodeField] != "0" && isAddress(f[localField], from) && isAddress(f[remoteField], to) {
			return strconv.Atoi(f[uidField])
		}
	}
	if err := lines.Err(); err != nil {
		return 0, err
	}
	return 0, errNoSocket
}

// isAddress compares an address with a field of the table: 32-bit words in host byte order,
// a colon and the port, all hexadecimal.
func isAddress(field string, want netip.AddrPort) bool {
	words, port, _ := strings.Cut(field, ":")
	if p, err := strconv.ParseUint(port, 16, 16); err != nil || uint16(p) != want.Port() {
		return false
	}
	var b []byte
	for ; len(words) >= 8; words = words[8:] {
		word, err := strconv.ParseUint(words[:8], 16, 32)
		if err != nil {
			return false
		}
		b = binary.NativeEndian.AppendUint32(b, uint32(word))
	}
	ip, ok := netip.AddrFromSlice(b)
	return ok && ip.Unmap() == want.Addr().Unmap()
}

// isUnmapped reports whether uid may stand for any account outside this process's user
// namespace. The kernel lists all of those as the overflow uid.
func isUnmapped(uid int) bool {
	const overflowUID, allMapped = 65534, "0 0 4294967295"
	if uid != overflowUID {
		return false
	}
	mapped, err := os.ReadFile("/proc/self/uid_map")
	return err == nil && strings.Join(strings.Fields(string(mapped)), " ") != allMapped
}
