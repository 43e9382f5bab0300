package robustness

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/load/processes"
	"github.com/partstore/partstore/internal/manual"
	"github.com/partstore/partstore/node/admin"
)

// These tests run the manual's procedures for clusters of one to three nodes. They take the
// commands from the manual, and keep the default out_grace of ten minutes.

// resumeDeadline is how long "within seconds" in the manual may take on a busy machine.
const resumeDeadline = 30 * time.Second

// small is a cluster of few nodes, the objects that it acknowledged, and its operator.
type small struct {
	*cluster
	at      int               // the node that the operator and the client use
	objects map[string][]byte // by key
	words   map[string]string // for the placeholders in the manual's commands
}

// startSmall starts nodes, one more that can join later, and stores some objects.
func startSmall(t *testing.T, nodes int, own func(i int) []string, env ...string) *small {
	t.Helper()
	t.Parallel()
	cfg := processes.Config{Partd: partd, Dir: t.TempDir(), Nodes: nodes, Later: 1, Own: own, Env: env}
	s := &small{cluster: run(t, cfg), at: 1, objects: map[string][]byte{}, words: map[string]string{"12h": "3m"}}
	for range 8 {
		s.must(s.put())
	}
	return s
}

// put stores one more object, without a retry.
func (s *small) put() error {
	n := len(s.objects)
	key, body := fmt.Sprint("object-", n), bytes.Repeat([]byte{byte(n), 1, 2}, []int{100_000, 300}[n%2])
	err := s.client(s.at).PutObject(s.t.Context(), bucket, key, bytes.NewReader(body), int64(len(body)))
	if err == nil {
		s.objects[key] = body
	}
	return err
}

// uploadsResume checks that uploads succeed within seconds, and keep succeeding.
func (s *small) uploadsResume() {
	s.t.Helper()
	began := time.Now()
	for err := s.put(); err != nil; err = s.put() {
		if time.Since(began) > resumeDeadline {
			s.t.Fatalf("uploads still fail after %s: %v\n%s", resumeDeadline, err, s.nodes().Describe())
		}
		time.Sleep(100 * time.Millisecond)
	}
	for range 4 {
		s.must(s.put())
	}
}

// unreadable returns the keys of the objects that cannot be read. Wrong bytes fail the test.
func (s *small) unreadable() (keys []string) {
	s.t.Helper()
	for key, want := range s.objects {
		body, err := s.client(s.at).GetObject(s.t.Context(), bucket, key, "")
		if err != nil {
			keys = append(keys, key)
			continue
		}
		got, err := io.ReadAll(body)
		s.must(body.Close())
		if err != nil || !bytes.Equal(got, want) {
			s.t.Errorf("%s: %d of %d bytes, or other bytes: %v", key, len(got), len(want), err)
		}
	}
	return keys
}

func (s *small) verify() {
	s.t.Helper()
	if keys := s.unreadable(); len(keys) > 0 {
		s.t.Fatalf("cannot read %v\n%s", keys, s.nodes().Describe())
	}
}

func (s *small) awaitStatus(what string, ok func(admin.Status) bool) (status admin.Status) {
	s.t.Helper()
	s.eventually(what, func() (err error) {
		if status, err = s.status(s.at); err == nil && !ok(status) {
			err = fmt.Errorf("%+v", status)
		}
		return err
	})
	return status
}

func (s *small) awaitOK(survives string) {
	s.t.Helper()
	s.awaitStatus("health is ok, and survives "+survives, func(st admin.Status) bool {
		return st.Health == admin.HealthOK && st.Survives == survives
	})
}

// awaitAdvice waits until health reports a code and suggests a command, with placeholders, as the
// last resort after a permanent loss.
func (s *small) awaitAdvice(code, command string) {
	s.t.Helper()
	want := append([]string{"partctl"}, s.fill(command)...)
	s.awaitStatus(code+" suggests "+command, func(st admin.Status) bool {
		st.AssumeLost()
		return slices.ContainsFunc(st.Reasons, func(r admin.Reason) bool {
			return r.Code == code && r.LastResort != nil && slices.ContainsFunc(r.LastResort.Commands, func(c []string) bool { return slices.Equal(c, want) })
		})
	})
}

// fill returns the arguments of a partctl command, with its placeholders replaced.
func (s *small) fill(command string) []string {
	args := strings.Fields(command)[1:]
	for i, arg := range args {
		if word, is := s.words[arg]; is {
			args[i] = word
		}
	}
	return args
}

// do runs partctl commands, which must succeed.
func (s *small) do(commands ...string) {
	s.t.Helper()
	for _, command := range commands {
		s.partctl(0, append(s.fill(command), "--admin", s.AdminURL(s.at))...)
	}
}

var numberedStep = regexp.MustCompile(`(?m)^\d+\. `)

// procedure returns the partctl commands of each step of a section of the manual. The tests
// stop and start the nodes themselves.
func procedure(t *testing.T, ref string, want int) [][]string {
	t.Helper()
	section := manual.Read(t, ref)
	steps := make([][]string, len(numberedStep.FindAllString(section.Prose, -1)))
	if len(steps) != want {
		t.Fatalf("docs/%s has %d steps; this test knows %d", ref, len(steps), want)
	}
	for _, c := range section.Commands() {
		for line := range strings.Lines(c.Script) {
			if _, args, ok := strings.Cut(line, "partctl "); ok {
				steps[c.Step-1] = append(steps[c.Step-1], "partctl "+strings.TrimSpace(args))
			}
		}
	}
	return steps
}

// name sets the placeholders for a node, and for its store in dir.
func (s *small) name(node int, dir string) {
	s.t.Helper()
	name := fmt.Sprint("node", node)
	s.words["OLD"], s.words["NODE"] = name, name
	client, err := s.Admin(s.at)
	s.must(err)
	s.eventually("the store in "+dir, func() error {
		list, err := client.Nodes(s.t.Context())
		for _, n := range list.Nodes {
			for _, store := range n.Stores {
				if n.Name == name && strings.HasPrefix(store.Dir, dir) {
					s.words["DRIVE"] = store.ID.String()
					return nil
				}
			}
		}
		return fmt.Errorf("%+v, %w", list, err)
	})
}

// startGrown starts one node that a second has joined.
func startGrown(t *testing.T, own func(i int) []string, env ...string) *small {
	t.Helper()
	s := startSmall(t, 1, own, env...)
	s.must(s.Start(2))
	s.ready()
	s.awaitOK("node")
	s.uploadsResume()
	s.name(2, s.DataDir(2))
	return s
}

const singleCopy = "partctl scheme set 1+0 --override allow-data-loss"

func TestGoBackToOneNode(t *testing.T) {
	t.Parallel()
	steps := procedure(t, "guides/nodes.md#go-back-to-one-node", 3)
	t.Run("the second node runs", func(t *testing.T) {
		s := startGrown(t, nil)
		for _, refused := range []string{"--force=false", "--force"} {
			if out := s.partctl(4, "scheme", "set", "1+0", refused, "--admin", s.AdminURL(1)); !strings.Contains(out, "--override allow-data-loss") {
				t.Errorf("the refusal does not name the override: %s", out)
			}
		}
		s.do(steps[0]...)
		s.uploadsResume()
		s.do(steps[1]...)
		s.must(s.Stop(2))
		s.awaitOK("nothing")
		s.do(steps[2]...)
		s.uploadsResume()
		s.verify()
	})
	t.Run("the second node is off", func(t *testing.T) {
		s := startGrown(t, nil, "PARTSTORE_GC_GRACE=1s", "PARTSTORE_GC_INTERVAL=1s")
		s.must(s.Stop(2))
		s.awaitAdvice(admin.ReasonAlone, singleCopy)
		s.do(steps[0]...)
		s.uploadsResume()
		s.awaitAdvice(admin.ReasonNodeDown, "partctl node decommission NODE")
		s.partctl(1, "scheme", "set", "1+1", "--force", "--admin", s.AdminURL(1)) // it would refuse all uploads again
		client, err := s.Admin(1)
		s.must(err)
		s.eventually("the old groups end without the second node", func() error {
			scheme, err := client.Scheme(t.Context())
			if err == nil && len(scheme.Groups) > 1 {
				err = fmt.Errorf("%+v", scheme)
			}
			return err
		})
		s.do(steps[1]...)
		s.awaitOK("nothing")
		s.must(s.Kill(1))
		s.must(s.Start(1))
		s.ready()
		s.uploadsResume()
		s.verify()
	})
}

func TestReplaceOneOfTwoNodes(t *testing.T) {
	t.Parallel()
	steps := procedure(t, "guides/nodes.md#replace-one-of-two-nodes", 4)
	for _, voterLost := range []bool{true, false} {
		t.Run(fmt.Sprint("the voter is lost: ", voterLost), func(t *testing.T) {
			s := startSmall(t, 2, nil)
			status := s.awaitStatus("one voter", func(st admin.Status) bool { return len(st.Voters) == 1 && len(st.Copies) == 1 })
			lost := 1
			if (status.Voters[0].Name == "node1") != voterLost {
				lost = 2
			}
			s.at = 3 - lost
			s.name(lost, s.DataDir(lost))
			s.words["NEW"], s.words["/var/lib/partstore/data"], s.words["CLUSTER"] = "node3", s.DataDir(s.at), status.Cluster.String()
			s.must(s.Kill(lost))
			if voterLost {
				s.awaitAdvice(admin.ReasonNoLeader, steps[0][0])
				s.must(s.Stop(s.at))
				s.do(steps[0]...)
				s.must(s.Start(s.at))
				s.awaitAdvice(admin.ReasonUploadsRefused, singleCopy)
			} else {
				s.awaitAdvice(admin.ReasonAlone, singleCopy)
			}
			s.ready()
			s.verify()
			s.must(s.Start(3)) // its seeds take the place of the join command
			s.must(s.WaitReady(t.Context()))
			s.uploadsResume()
			s.do(steps[2][0]+" --yes", steps[2][1])
			if voterLost {
				s.do(steps[3]...)
			}
			s.awaitOK("node")
			s.uploadsResume()
			s.verify()
		})
	}
}

func TestReplaceADeadNode(t *testing.T) {
	steps := procedure(t, "guides/nodes.md#replace-a-dead-node", 3)
	s := startSmall(t, 3, nil)
	s.name(3, s.DataDir(3))
	s.words["NEW"] = "node4"
	s.must(s.Kill(3))
	s.must(s.Start(4)) // its seeds take the place of the join command
	s.must(s.WaitReady(t.Context()))
	s.awaitAdvice(admin.ReasonWithoutMargin, "partctl drive replace DRIVE --override allow-data-loss")
	s.partctl(4, "node", "replace", "node3", "node4", "--yes", "--admin", s.AdminURL(1))
	s.do(steps[1][0]+" --yes", steps[2][0], steps[1][0]+" --yes") // it can be repeated
	s.awaitOK("node")
	s.uploadsResume()
	s.verify()
}

// With a mirror on the voter, uploads continue without the other node, and are spread over both
// nodes again when it returns.
func TestUploadsContinueOnAVoterWithAMirror(t *testing.T) {
	other := otherDrive(t, t.TempDir())
	s := startGrown(t, func(i int) []string { return map[int][]string{1: {"PARTSTORE_STORE_DIRS=" + other}}[i] })
	s.awaitStatus("a mirror", func(st admin.Status) bool { return st.Mirror != "" })
	s.must(s.Kill(2))
	s.uploadsResume()
	s.must(s.Start(2))
	s.awaitOK("node")
	s.verify()
}

// startTwoDrives starts one node with a second drive in the directory that it returns. A
// restarted node has that drive only while the directory exists.
func startTwoDrives(t *testing.T, env ...string) (s *small, drive string) {
	t.Helper()
	drive = t.TempDir()
	s = startSmall(t, 1, func(int) []string {
		if _, err := os.Stat(drive); err != nil {
			return nil
		}
		return []string{"PARTSTORE_STORE_DIRS=" + drive}
	}, env...)
	s.name(1, drive)
	return s, drive
}

func TestContinueWithOneDrive(t *testing.T) {
	steps := procedure(t, "guides/drives.md#continue-with-one-drive", 3)
	s, drive := startTwoDrives(t)
	s.must(os.RemoveAll(drive))
	s.awaitAdvice(admin.ReasonUploadsRefused, steps[0][0])
	if s.put() == nil {
		t.Error("an upload was acknowledged with one copy, without the override")
	}
	s.do(steps[0]...)
	s.uploadsResume()
	s.awaitAdvice(admin.ReasonStoreDown, steps[1][0])
	s.do(steps[1]...)
	s.must(s.Stop(1))
	s.must(s.Start(1))
	s.ready()
	s.awaitOK("nothing")
	s.uploadsResume()
	s.verify()
}

// Scheme 1+0 doubles the usable capacity of two equal drives. The loss of one then costs its
// objects and nothing else.
func TestUseAllDrivesOfANode(t *testing.T) {
	steps := procedure(t, "guides/drives.md#use-all-drives-without-redundancy", 2)
	s, drive := startTwoDrives(t)
	s.do(steps[0]...)
	s.awaitStatus("all space is usable", func(st admin.Status) bool {
		return st.Scheme == layout.SingleCopy && st.Usable.CapacityBytes == st.Stores.CapacityBytes
	})
	s.do(steps[1]...)
	for range 40 {
		s.must(s.put())
	}
	s.must(s.Stop(1))
	s.must(os.RemoveAll(drive))
	s.must(s.Start(1))
	s.ready()
	s.uploadsResume()
	const giveUp = "partctl drive replace DRIVE --override allow-data-loss"
	s.awaitAdvice(admin.ReasonUnreadable, giveUp)
	s.partctl(4, "store", "replace", s.words["DRIVE"], "--admin", s.AdminURL(1))
	s.do(giveUp)
	s.awaitStatus("only objects are lost", func(st admin.Status) bool {
		return st.Health == admin.HealthDegraded && st.Reasons[0].Code == admin.ReasonObjectsLost && st.Groups.Whole == st.Groups.Total
	})
	if lost := len(s.unreadable()); lost == 0 || lost > 48 {
		t.Errorf("%d of %d objects are lost with one of two drives", lost, len(s.objects))
	}
}
