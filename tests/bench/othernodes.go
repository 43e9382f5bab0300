package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// otherPort is where each node of the other store listens, on its own host.
const otherPort = 9000

// settleTime lets a new cluster connect all of its nodes. It accepts uploads as soon as it has a quorum.
const settleTime = 15 * time.Second

// startOther runs -s3-command on each host, and returns a bucket in that store once all of its nodes accept uploads.
func startOther(ctx context.Context, o options, at *site) (_ *bucket, _ func(), err error) {
	to := target{dialect: "s3", accessKey: rand.Text()[:20], secret: rand.Text()}
	for i := 1; i <= at.hosts; i++ {
		to.endpoints = append(to.endpoints, fmt.Sprintf("http://%s:%d", at.network.Addr(i), otherPort))
	}
	at.certificate.secure(&to)
	log, err := os.Create(filepath.Join(at.dir, "log"))
	if err != nil {
		return nil, nil, err
	}
	defer log.Close()
	var started []*exec.Cmd
	stop := func() {
		for _, cmd := range started {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have exited
			_ = cmd.Wait()                                      // reports that signal
		}
	}
	for i := 1; i <= at.hosts; i++ {
		cmd := exec.Command(o.other.command)
		cmd.Env = append(os.Environ(), otherEnvironment(at, to, i)...)
		cmd.Stdout, cmd.Stderr = log, log
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		if err := at.network.Start(i, cmd); err != nil {
			stop()
			return nil, nil, fmt.Errorf("-s3-command: %w", err)
		}
		started = append(started, cmd)
		to.pids = append(to.pids, cmd.Process.Pid)
	}
	b, err := awaitBucket(ctx, o.other.name, to)
	if err == nil && at.hosts > 1 {
		err = sleep(ctx, settleTime)
	}
	if err != nil {
		stop()
		said, _ := os.ReadFile(log.Name()) // err matters more
		return nil, nil, fmt.Errorf("%w\n%s", err, said[max(0, len(said)-2*kiB):])
	}
	return b, stop, nil
}

// otherEnvironment returns the variables that DESIGN.md describes, for one node.
func otherEnvironment(at *site, to target, node int) []string {
	return []string{
		fmt.Sprint("BENCH_NODE=", node),
		fmt.Sprint("BENCH_PARITY=", at.hosts/3), // 1+0, 2+1 or 4+2
		"BENCH_URLS=" + strings.Join(to.endpoints, " "),
		"BENCH_DIR=" + at.dir,
		"BENCH_S3_ACCESS_KEY_ID=" + to.accessKey,
		"BENCH_S3_SECRET_ACCESS_KEY=" + to.secret,
		"BENCH_TLS_CERT=" + at.certificate.certFile,
		"BENCH_TLS_KEY=" + at.certificate.keyFile,
	}
}

// awaitBucket creates a bucket in a store that is starting, and waits until each node has accepted an upload.
func awaitBucket(ctx context.Context, system string, to target) (b *bucket, err error) {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	for {
		if b == nil {
			b, err = createBucket(ctx, system, to, "unsigned")
		}
		if b != nil {
			err = b.putThroughEachNode(ctx)
		}
		if err == nil {
			return b, nil
		}
		if sleep(ctx, 200*time.Millisecond) != nil {
			return nil, fmt.Errorf("%s is not ready: %w", system, err)
		}
	}
}

func (b *bucket) putThroughEachNode(ctx context.Context) error {
	key, body := readObject(1, 0)
	for range b.endpoints {
		if err := b.s3().PutObject(ctx, b.name, key, body); err != nil {
			return err
		}
	}
	return nil
}
