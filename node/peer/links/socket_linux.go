package links

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// maxUnsent limits the bytes that wait in a socket. It does not limit those in flight.
	maxUnsent = 256 << 10
	// maxRetransmitDelay keeps a connection that has lost several packets from outlasting the timeout.
	maxRetransmitDelay = 2 * time.Second
)

// Tune prepares a peer connection for a full link. A kernel that lacks an option does without it.
func Tune(conn net.Conn) {
	raw := Socket(conn)
	if raw == nil || IsLoopback(conn) {
		return
	}
	_ = raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent)
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_THIN_LINEAR_TIMEOUTS, 1)
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_RTO_MAX_MS, int(maxRetransmitDelay.Milliseconds()))
	})
}

func readSocket(raw syscall.RawConn, d Direction) (socketState, bool) {
	var info *unix.TCPInfo
	var err error
	if raw == nil || raw.Control(func(fd uintptr) { info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) }) != nil || err != nil {
		return socketState{}, false
	}
	state := socketState{
		bytes: int64(info.Bytes_acked), packets: info.Delivered, packetSize: int64(info.Snd_mss),
		unsent: int64(info.Notsent_bytes), unacked: int64(info.Unacked) * int64(info.Snd_mss),
		receiverFull: info.Unacked == 0 && info.Notsent_bytes > 0 && info.Snd_wnd < info.Snd_mss,
		windowSmall:  info.Snd_wnd < 3*info.Snd_mss,
		recovering:   info.Lost > 0, outOfOrder: info.Rcv_ooopack, resent: info.Total_retrans,
		rtt: time.Duration(info.Rtt) * time.Microsecond, minRTT: time.Duration(info.Min_rtt) * time.Microsecond,
	}
	if d == Receive {
		state.bytes, state.packets, state.packetSize = int64(info.Bytes_received), info.Data_segs_in, int64(info.Rcv_mss)
	}
	return state, info.Bytes_acked > 0 // some sandboxes do not count
}
