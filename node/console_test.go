package node

import (
	"bytes"
	"errors"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
)

func TestTakenConsolePort(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	taken := other.Addr().String()
	for _, listen := range []string{"auto", "off", taken} {
		var l listeners
		var log bytes.Buffer
		err := bindOptional(&l.console, "console", "console_listen", listen, taken, slog.New(slog.NewTextHandler(&log, nil)))
		if errors.Is(err, syscall.EADDRINUSE) != (listen == taken) || l.console != nil || strings.Contains(log.String(), "console is disabled") != (listen == "auto") {
			t.Errorf("%s: %v, listener %v, log %q", listen, err, l.console, &log)
		}
	}
}

func TestPublicURLs(t *testing.T) {
	for text, want := range map[string]string{
		"HTTPS://Console.Example.com:443/": "https://console.example.com", "http://[::1]:9001": "http://[::1]:9001", "http://nas:443": "http://nas:443",
		"example.com": "", "ftp://example.com": "", "https://": "", "https://example.com?a": "",
		"https://Example.com/My/ui/": "https://example.com/My/ui", "https://example.com/a/../b": "", "https://example.com//a": "",
		"https://example.com/a%2Fb": "", "https://example.com/a#b": "", "https://s3.example.com/console": "",
		"https://user@example.com": "", "https://example.com:99999": "",
		"https://S3.example.com:443/": "", // the origin of the S3 API
	} {
		got, _, err := Config{ConsoleURL: text, S3URL: "https://s3.example.com"}.publicURLs()
		if got != want || (err == nil) != (want != "") {
			t.Errorf("%s: %q, %v; want %q", text, got, err, want)
		}
	}
}
