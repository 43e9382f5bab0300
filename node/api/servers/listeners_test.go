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

// A port that is in use prevents the node from starting only if the settings name that port explicitly.
func TestTakenS3Port(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	taken := other.Addr().String()
	for _, tc := range []struct {
		listen string
		fails  bool
		says   string
	}{{"auto", false, "the S3 API is disabled"}, {"off", false, ""}, {taken, true, ""}} {
		var l listeners
		var log bytes.Buffer
		err := bindOptional(&l.s3, "S3 API", "s3_listen", tc.listen, taken, slog.New(slog.NewTextHandler(&log, nil)))
		if errors.Is(err, syscall.EADDRINUSE) != tc.fails || l.s3 != nil {
			t.Errorf("%s: %v, listener %v", tc.listen, err, l.s3)
		}
		if !strings.Contains(log.String(), tc.says) || tc.says == "" && log.Len() > 0 {
			t.Errorf("%s: logged %q", tc.listen, &log)
		}
	}
}
