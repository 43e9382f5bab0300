package filefaults

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/internal/test/testprocess"
)

// A seccomp filter makes each file operation of a program wait until the test lets it proceed or fail; see
// seccomp_unotify(2). The test thus numbers the operations of all threads in one sequence, which strace cannot do.

// kind groups the operations that fail together. A drive that fails only its reads is the dangerous one, because a
// wrong conclusion can still be carried out.
type kind string

const (
	lookup kind = "lookup"
	read   kind = "read"
	change kind = "change"
)

type systemCall struct {
	name   string
	kind   kind
	byPath bool // the second argument is a path relative to the descriptor in the first
}

var systemCalls = map[uint32]systemCall{
	unix.SYS_OPENAT:     {"open", lookup, true},
	unix.SYS_NEWFSTATAT: {"stat", lookup, true},
	unix.SYS_FSTAT:      {"fstat", lookup, false},
	unix.SYS_READ:       {"read", read, false},
	unix.SYS_PREAD64:    {"read", read, false},
	unix.SYS_GETDENTS64: {"list", read, false},
	unix.SYS_WRITE:      {"write", change, false},
	unix.SYS_PWRITE64:   {"write", change, false},
	unix.SYS_PWRITEV:    {"write", change, false},
	unix.SYS_FSYNC:      {"sync", change, false},
	unix.SYS_FDATASYNC:  {"sync", change, false},
	unix.SYS_FTRUNCATE:  {"truncate", change, false},
	unix.SYS_FALLOCATE:  {"allocate", change, false},
	unix.SYS_MKDIRAT:    {"mkdir", change, true},
	unix.SYS_LINKAT:     {"link", change, true},
	unix.SYS_RENAMEAT:   {"rename", change, true},
	unix.SYS_UNLINKAT:   {"remove", change, true},
}

type operation struct {
	systemCall
	path   string
	offset uint64 // of a pread, and otherwise 0
}

func (op operation) String() string { return op.name + " " + op.path }

// fault reports whether an operation fails with EIO.
type fault func(operation) bool

// launcherEnv makes the test binary call launch.
const launcherEnv = "FILEFAULTS_LAUNCHER"

// launch installs the filter, sends its listener to the socket at descriptor 3, and becomes the program.
func launch(args []string) error {
	runtime.LockOSThread()
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // loads the number of the call
	for number := range systemCalls {
		filter = append(filter,
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: number, Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF})
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW})
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	listener, _, errno := unix.RawSyscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return fmt.Errorf("install a seccomp filter, which needs Linux 5.19: %w", errno)
	}
	if err := unix.Sendmsg(3, []byte{0}, unix.UnixRights(int(listener)), nil, 0); err != nil {
		return err
	}
	return unix.Exec(args[0], args, os.Environ())
}

// spawn starts a command. Unless fails is nil, it decides on the operations on the site's drives.
func (s *site) spawn(cmd *exec.Cmd, fails fault) *testprocess.Process {
	if fails == nil {
		return testprocess.Spawn(s.t, cmd, testprocess.Options{})
	}
	sockets, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	s.must(err)
	defer unix.Close(sockets[0])
	launcher := exec.Command("/proc/self/exe", cmd.Args...)
	launcher.Env = append(slices.Clip(cmd.Env), launcherEnv+"=1")
	launcher.ExtraFiles = []*os.File{os.NewFile(uintptr(sockets[1]), "socket")}
	var supervisor sync.WaitGroup
	s.t.Cleanup(supervisor.Wait) // runs after the process has been killed
	p := testprocess.Spawn(s.t, launcher, testprocess.Options{})
	s.must(launcher.ExtraFiles[0].Close())
	listener := s.receiveDescriptor(sockets[0])
	supervisor.Go(func() {
		defer unix.Close(listener)
		supervise(listener, func(op operation) bool {
			path, onDrive := strings.CutPrefix(op.path, s.root+"/")
			return onDrive && fails(operation{op.systemCall, path, op.offset})
		})
	})
	return p
}

func (s *site) receiveDescriptor(socket int) int {
	control := make([]byte, unix.CmsgSpace(4))
	_, _, _, _, err := unix.Recvmsg(socket, make([]byte, 1), control, unix.MSG_CMSG_CLOEXEC)
	s.must(err)
	messages, err := unix.ParseSocketControlMessage(control)
	s.must(err)
	descriptors, err := unix.ParseUnixRights(&messages[0])
	s.must(err)
	return descriptors[0]
}

// notification is struct seccomp_notif.
type notification struct {
	id        uint64
	thread, _ uint32
	number, _ uint32
	_         uint64
	args      [6]uint64
}

// response is struct seccomp_notif_resp.
type response struct {
	id, _ uint64
	errno int32
	flags uint32
}

// supervise responds to the notifications of a process until it has exited.
func supervise(listener int, fails fault) {
	_ = unix.IoctlSetInt(listener, unix.SECCOMP_IOCTL_NOTIF_SET_FLAGS, unix.SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP) // only saves time
	for {
		events := []unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}
		_, _ = unix.Poll(events, -1) // a signal leaves the events empty
		if events[0].Revents&unix.POLLHUP != 0 {
			return
		}
		var n notification
		if events[0].Revents&unix.POLLIN == 0 || !ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, &n) {
			continue
		}
		r := response{id: n.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
		op := operation{systemCall: systemCalls[n.number], path: n.path()}
		if n.number == unix.SYS_PREAD64 {
			op.offset = n.args[3]
		}
		if fails(op) {
			r = response{id: n.id, errno: -int32(unix.EIO)}
		}
		ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, &r) // fails if the process was killed
	}
}

func ioctl[T any](descriptor int, request uintptr, argument *T) (ok bool) {
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(descriptor), request, uintptr(unsafe.Pointer(argument)))
	return errno == 0
}

// path returns the file of the call. It ignores errors, which mean that the process is gone.
func (n *notification) path() string {
	var name string
	if systemCalls[n.number].byPath {
		b := make([]byte, 512)
		local := []unix.Iovec{{Base: &b[0], Len: 512}}
		_, _ = unix.ProcessVMReadv(int(n.thread), local, []unix.RemoteIovec{{Base: uintptr(n.args[1]), Len: len(b)}}, 0)
		name = unix.ByteSliceToString(b)
	}
	if filepath.IsAbs(name) {
		return name
	}
	dir, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", n.thread, int32(n.args[0])))
	return filepath.Join(dir, name)
}
