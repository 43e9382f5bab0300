package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// fioSize is how much fio writes in one round.
const fioSize = 512 * miB

// fioArgs describe sequential direct writes to a new file.
func fioArgs() []string {
	return []string{"--name=limit", "--rw=write", "--direct=1", "--bs=1M", "--ioengine=libaio", "--iodepth=16", fmt.Sprintf("--size=%dM", fioSize/miB), "--end_fsync=1"}
}

// measureDrive returns the write rate of the file system at dir in MiB/s, once for each round.
func measureDrive(ctx context.Context, dir string, rounds int) (rates series, err error) {
	if _, err := exec.LookPath("fio"); err != nil {
		return nil, errors.New("fio is not installed")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if dir, err = os.MkdirTemp(dir, "fio-"); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	for round := range rounds {
		flush()
		cmd := exec.CommandContext(ctx, "fio", append(fioArgs(), "--thread", "--output-format=json", fmt.Sprint("--filename=", round))...)
		var said bytes.Buffer
		cmd.Dir, cmd.Stderr = dir, &said
		out, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("fio: %w: %s", err, bytes.TrimSpace(said.Bytes()))
		}
		rate, err := parseFio(out)
		if err != nil {
			return nil, err
		}
		rates = append(rates, rate)
	}
	slices.Sort(rates)
	return rates, nil
}

// parseFio returns the write rate in MiB/s from fio's JSON, which notes may precede.
func parseFio(out []byte) (float64, error) {
	var result struct {
		Jobs []struct {
			Write struct {
				Rate float64 `json:"bw_bytes"`
			}
		}
	}
	if err := json.Unmarshal(out[max(0, bytes.IndexByte(out, '{')):], &result); err != nil {
		return 0, fmt.Errorf("fio's output: %w", err)
	}
	if len(result.Jobs) != 1 || result.Jobs[0].Write.Rate <= 0 {
		return 0, errors.New("fio reported no write rate")
	}
	return result.Jobs[0].Write.Rate / miB, nil
}

// syncDelay is what the slow drive adds to each sync.
const syncDelay = 20 * time.Millisecond

// delaySyncs delays each fsync and fdatasync of the processes until restore is called.
func delaySyncs(ctx context.Context, pids []int) (restore func(), err error) {
	if len(pids) == 0 {
		return nil, errors.New("its process IDs are unknown; set -s3-pids, -s3-three-pids or -s3-single-pids")
	}
	const calls = "fsync,fdatasync"
	args := []string{"-f", "-q", "-o", os.DevNull, "-e", "trace=" + calls, "-e", fmt.Sprintf("inject=%s:delay_enter=%d", calls, syncDelay.Microseconds())}
	for _, pid := range pids {
		args = append(args, "-p", strconv.Itoa(pid))
	}
	tracing, detach := context.WithCancel(ctx)
	cmd := exec.CommandContext(tracing, "strace", args...)
	var said bytes.Buffer
	cmd.Stderr, cmd.WaitDelay = &said, 5*time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err := cmd.Start(); err != nil {
		detach()
		return nil, err
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = cmd.Wait() // it ends by our signal, or explains itself on stderr
	}()
	restore = func() { detach(); <-ended }
	for timeout := time.After(5 * time.Second); !tracedBy(cmd.Process.Pid, pids); {
		select {
		case <-time.After(pollInterval):
			continue
		case <-ended:
		case <-timeout:
		}
		restore()
		return nil, fmt.Errorf("strace cannot attach: %s", bytes.TrimSpace(said.Bytes()))
	}
	return restore, nil
}

// tracedBy reports whether the tracer is attached to every thread of the processes.
func tracedBy(tracer int, pids []int) bool {
	for _, pid := range pids {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid)) // the pattern is valid
		if len(threads) == 0 || slices.ContainsFunc(threads, func(path string) bool { return field(path, "TracerPid") != strconv.Itoa(tracer) }) {
			return false
		}
	}
	return true
}
