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
	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

// These tests run the manual's procedures for clusters of one to three nodes. They take the
// commands from the manual, and keep the default gossip probe and out_grace of ten minutes.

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
	cfg := testprocess.Config{Nodes: nodes, Later: 1, Own: own, Env: append(env, "PARTSTORE_IGNORE_SHARED_HARDWARE=true")}
	s := &small{cluster: runWithDefaultProbe(t, cfg), at: 1, objects: map[string][]byte{}, words: map[string]string{"12h": "3m"}}
	for range 8 {
		s.Must(s.put())
	}
	return s
}

// put stores one more object, without a retry.
func (s *small) put() error {
	n := len(s.objects)
	key, body := fmt.Sprint("object-", n), bytes.Repeat([]byte{byte(n), 1, 2}, []int{100_000, 300}[n%2])
	err := s.Client(s.at).PutObject(s.T.Context(), bucket, key, bytes.NewReader(body), int64(len(body)))
	if err == nil {
		s.objects[key] = body
	}
	return err
}

// uploadsResume checks that uploads succeed within seconds, and keep succeeding.
func (s *small) uploadsResume() {
	s.T.Helper()
	if err := testwait.Poll(resumeDeadline, s.put); err != nil {
		s.T.Fatalf("uploads do not resume: %v\n%s", err, s.Describe())
	}
	for range 4 {
		s.Must(s.put())
	}
}

// unreadable returns the keys of the objects that cannot be read. Wrong bytes fail the test.
func (s *small) unreadable() (keys []string) {
	s.T.Helper()
	for key, want := range s.objects {
		body, err := s.Client(s.at).GetObject(s.T.Context(), bucket, key, "")
		if err != nil {
			keys = append(keys, key)
			continue
		}
		got, err := io.ReadAll(body)
		s.Must(body.Close())
		if err != nil || !bytes.Equal(got, want) {
			s.T.Errorf("%s: %d of %d bytes, or other bytes: %v", key, len(got), len(want), err)
		}
	}
	return keys
}

func (s *small) verify() {
	s.T.Helper()
	if keys := s.unreadable(); len(keys) > 0 {
		s.T.Fatalf("cannot read %v\n%s", keys, s.Describe())
	}
}

func (s *small) awaitOK(survives string) {
	s.T.Helper()
	s.AwaitStatus(s.at, "health is ok, and survives "+survives, func(st admin.Status) bool {
		return st.Health == admin.HealthOK && st.Survives == survives
	})
}

// awaitAdvice waits until health reports a code and suggests a command, with placeholders, as the
// last resort after a permanent loss.
func (s *small) awaitAdvice(code, command string) {
	s.T.Helper()
	want := append([]string{"partctl"}, s.fill(command)...)
	s.AwaitStatus(s.at, code+" suggests "+command, func(st admin.Status) bool {
		health.AssumeLost(&st)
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
	s.T.Helper()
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
	s.T.Helper()
	name := fmt.Sprint("node", node)
	s.words["OLD"], s.words["NODE"] = name, name
	client := s.Admin(s.at)
	s.Await("the store in "+dir, func() error {
		list, err := client.Nodes(s.T.Context())
		for _, n := range list.Nodes {
			for _, drive := range n.Stores {
				if n.Name == name && strings.HasPrefix(drive.Dir, dir) {
					s.words["DRIVE"] = drive.ID.String()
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
	s.Must(s.Start(2))
	s.AwaitReady()
	s.awaitOK("node")
	s.uploadsResume()
	s.name(2, s.DataDir(2))
	return s
}

const singleCopy = "partctl scheme set 1+0 --override allow-data-loss"

func TestGoBackToOneNode(t *testing.T) {
	testtier.Slow(t)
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
		s.Must(s.Stop(2))
		s.awaitOK("nothing")
		s.do(steps[2]...)
		s.uploadsResume()
		s.verify()
	})
	t.Run("the second node is off", func(t *testing.T) {
		s := startGrown(t, nil, "PARTSTORE_GC_GRACE=1s", "PARTSTORE_GC_INTERVAL=1s")
		s.Must(s.Stop(2))
		s.awaitAdvice(admin.ReasonAlone, singleCopy)
		s.do(steps[0]...)
		s.uploadsResume()
		s.awaitAdvice(admin.ReasonNodeDown, "partctl node decommission NODE")
		s.partctl(1, "scheme", "set", "1+1", "--force", "--admin", s.AdminURL(1)) // it would refuse all uploads again
		client := s.Admin(1)
		s.Await("the old groups end without the second node", func() error {
			scheme, err := client.Scheme(t.Context())
			if err == nil && len(scheme.Groups) > 1 {
				err = fmt.Errorf("%+v", scheme)
			}
			return err
		})
		s.do(steps[1]...)
		s.awaitOK("nothing")
		s.Must(s.Kill(1))
		s.Must(s.Start(1))
		s.AwaitReady()
		s.uploadsResume()
		s.verify()
	})
}

func TestReplaceOneOfTwoNodes(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	steps := procedure(t, "guides/nodes.md#replace-one-of-two-nodes", 4)
	for _, voterLost := range []bool{true, false} {
		t.Run(fmt.Sprint("the voter is lost: ", voterLost), func(t *testing.T) {
			s := startSmall(t, 2, nil)
			status := s.AwaitStatus(s.at, "one voter", func(st admin.Status) bool { return len(st.Voters) == 1 && len(st.Copies) == 1 })
			lost := 1
			if (status.Voters[0].Name == "node1") != voterLost {
				lost = 2
			}
			s.at = 3 - lost
			s.name(lost, s.DataDir(lost))
			s.words["NEW"], s.words["/var/lib/partstore/data"], s.words["CLUSTER"] = "node3", s.DataDir(s.at), status.Cluster.String()
			s.Must(s.Kill(lost))
			if voterLost {
				s.awaitAdvice(admin.ReasonNoLeader, steps[0][0])
				s.Must(s.Stop(s.at))
				s.do(steps[0]...)
				s.Must(s.Start(s.at))
				s.awaitAdvice(admin.ReasonUploadsRefused, singleCopy)
			} else {
				s.awaitAdvice(admin.ReasonAlone, singleCopy)
			}
			s.AwaitReady()
			s.verify()
			s.Must(s.Start(3)) // its seeds take the place of the join command
			s.Must(s.WaitReady(t.Context()))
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
	testtier.Slow(t)
	steps := procedure(t, "guides/nodes.md#replace-a-dead-node", 3)
	s := startSmall(t, 3, nil)
	s.name(3, s.DataDir(3))
	s.words["NEW"] = "node4"
	s.Must(s.Kill(3))
	s.Must(s.Start(4)) // its seeds take the place of the join command
	s.Must(s.WaitReady(t.Context()))
	s.awaitAdvice(admin.ReasonWithoutMargin, "partctl drive replace DRIVE")
	s.do(steps[1][0]+" --yes", steps[2][0], steps[1][0]+" --yes") // it can be repeated
	s.awaitOK("node")
	s.uploadsResume()
	s.verify()
}

// With a mirror on the voter, uploads continue without the other node, and are spread over both
// nodes again when it returns.
func TestUploadsContinueOnAVoterWithAMirror(t *testing.T) {
	testtier.Slow(t)
	other := otherDrive(t, t.TempDir())
	s := startGrown(t, func(i int) []string { return map[int][]string{1: {"PARTSTORE_STORE_DIRS=" + other}}[i] })
	s.AwaitStatus(s.at, "a mirror", func(st admin.Status) bool { return st.Mirror != "" })
	s.Must(s.Kill(2))
	s.uploadsResume()
	s.Must(s.Start(2))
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
	testtier.Slow(t)
	steps := procedure(t, "guides/drives.md#continue-with-one-drive", 3)
	s, drive := startTwoDrives(t)
	s.Must(os.RemoveAll(drive))
	s.awaitAdvice(admin.ReasonUploadsRefused, steps[0][0])
	if s.put() == nil {
		t.Error("an upload was acknowledged with one copy, without the override")
	}
	s.do(steps[0]...)
	s.uploadsResume()
	s.awaitAdvice(admin.ReasonStoreDown, steps[1][0])
	s.do(steps[1]...)
	s.Must(s.Stop(1))
	s.Must(s.Start(1))
	s.AwaitReady()
	s.awaitOK("nothing")
	s.uploadsResume()
	s.verify()
}

// Scheme 1+0 doubles the usable capacity of two equal drives. The loss of one then costs its
// objects and nothing else.
func TestUseAllDrivesOfANode(t *testing.T) {
	testtier.Slow(t)
	steps := procedure(t, "guides/drives.md#use-all-drives-without-redundancy", 2)
	s, drive := startTwoDrives(t)
	s.do(steps[0]...)
	s.AwaitStatus(s.at, "all space is usable", func(st admin.Status) bool {
		return st.Scheme == layout.SingleCopy && st.Usable.CapacityBytes > st.Stores.CapacityBytes/100*99 // without the reserves
	})
	s.do(steps[1]...)
	for range 40 {
		s.Must(s.put())
	}
	s.Must(s.Stop(1))
	s.Must(os.RemoveAll(drive))
	s.Must(s.Start(1))
	s.AwaitReady()
	s.uploadsResume()
	const giveUp = "partctl drive replace DRIVE --override allow-data-loss"
	s.awaitAdvice(admin.ReasonUnreadable, giveUp)
	s.partctl(4, "drive", "replace", s.words["DRIVE"], "--admin", s.AdminURL(1))
	s.do(giveUp)
	s.AwaitStatus(s.at, "only objects are lost", func(st admin.Status) bool {
		return st.Health == admin.HealthDegraded && st.Reasons[0].Code == admin.ReasonObjectsLost && st.Groups.Whole == st.Groups.Total
	})
	if lost := len(s.unreadable()); lost == 0 || lost > 48 {
		t.Errorf("%d of %d objects are lost with one of two drives", lost, len(s.objects))
	}
}
