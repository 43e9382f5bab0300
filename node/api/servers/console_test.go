package servers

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
