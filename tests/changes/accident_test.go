package changes

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

// These helpers cause accidents at a site, and run the operator's commands.

// snapshot copies the data directories, and returns the path of the copy.
func (s site) snapshot() (path string) {
	s.T.Helper()
	path = s.T.TempDir()
	s.whileStopped(func() {
		for i := 1; i <= s.Nodes; i++ {
			s.Must(exec.Command("cp", "-a", "--sparse=always", s.Dir(i), filepath.Join(path, fmt.Sprint(i))).Run())
		}
	})
	return path
}

// rollBack starts the site from a snapshot.
func (s site) rollBack(snapshot string) {
	s.T.Helper()
	s.whileStopped(func() {
		for i := 1; i <= s.Nodes; i++ {
			s.Must(os.RemoveAll(s.Dir(i)))
			s.Must(exec.Command("cp", "-a", "--sparse=always", filepath.Join(snapshot, fmt.Sprint(i)), s.Dir(i)).Run())
		}
	})
}

func (s site) whileStopped(do func()) {
	s.T.Helper()
	for i := 1; i < s.Nodes; i++ {
		s.Must(s.Kill(i)) // a stop would wait for another leader
	}
	s.Must(s.Stop(s.Nodes))
	do()
	for i := 1; i <= s.Nodes; i++ {
		s.Must(s.Start(i))
	}
	s.WaitReady()
}

// damage changes one byte in the stored bytes of each object that contains a text, and returns their number.
func (s site) damage(text string) (found int) {
	s.T.Helper()
	s.Must(filepath.WalkDir(filepath.Join(s.Dir(1), "store", "segments"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		file, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			return err
		}
		defer file.Close()
		b, err := io.ReadAll(file)
		for at, rest := 0, string(b); err == nil && strings.Contains(rest, text); found++ {
			at += strings.Index(rest, text)
			_, err = file.WriteAt([]byte{^text[0]}, int64(at))
			at++
			rest = string(b[at:])
		}
		return err
	}))
	return found
}

// hidden responds as a proxy does whose store is down.
func hidden(w http.ResponseWriter, r *http.Request, _ http.Handler) {
	io.Copy(io.Discard, r.Body)
	http.NotFound(w, r)
}

// maintenance responds to everything with a page and status 200.
func maintenance(w http.ResponseWriter, r *http.Request, _ http.Handler) {
	io.Copy(io.Discard, r.Body)
	io.WriteString(w, "<html><body>Back soon</body></html>")
}

// consumer returns the status of the bucket's only consumer.
func (b bucketClient) consumer() (admin.FeedConsumer, error) {
	status, err := b.site.Admin(b.site.Nodes).FeedStatus(b.site.T.Context())
	for _, c := range status.Consumers {
		if c.Bucket == b.Bucket() {
			return c, err
		}
	}
	return admin.FeedConsumer{}, fmt.Errorf("bucket %q has no consumer: %w", b.Bucket(), err)
}

// awaitState waits for a state, and for an error that contains a text.
func (b bucketClient) awaitState(state, problem string) {
	b.site.T.Helper()
	b.site.Await("replication is "+state, func() error {
		c, err := b.consumer()
		if err == nil && (c.State != state || !strings.Contains(c.LastError, problem)) {
			return fmt.Errorf("%+v", c)
		}
		return err
	})
}

type reviewCommand func(*admin.Client, context.Context, admin.ReviewRequest) (admin.ReviewPage, error)

// review runs all pages of a command, and returns the action and key of each effect, sorted.
func (b bucketClient) review(command reviewCommand, d *destination, dryRun bool) (effects []string, err error) {
	req := admin.ReviewRequest{Bucket: b.Bucket(), Target: d.name, DryRun: dryRun}
	for more := true; more; more = req.After != "" {
		page, err := command(b.site.Admin(b.site.Nodes), b.site.T.Context(), req)
		if err != nil {
			return nil, err
		}
		for _, e := range page.Effects {
			effects = append(effects, e.Action+" "+e.Key)
		}
		req.After = page.Next
	}
	slices.Sort(effects)
	return effects, nil
}

func (b bucketClient) wantReview(command reviewCommand, d *destination, dryRun bool, want ...string) {
	b.site.T.Helper()
	got, err := b.review(command, d, dryRun)
	if slices.Sort(want); err != nil || !slices.Equal(got, want) {
		b.site.T.Fatalf("the command has the effects %q, want %q: %v", got, want, err)
	}
}

// prune waits until the preview has the given effects, and then carries them out.
func (b bucketClient) prune(d *destination, want ...string) {
	b.site.T.Helper()
	b.site.Await("the differences are reported", func() error {
		got, err := b.review((*admin.Client).Prune, d, true)
		if err == nil && !slices.Equal(got, want) {
			return fmt.Errorf("the preview has %q, want %q", got, want)
		}
		return err
	})
	b.wantReview((*admin.Client).Prune, d, false, want...)
}

func (b bucketClient) resume() {
	b.site.T.Helper()
	b.site.Must(b.site.Admin(1).ResumeFeed(b.site.T.Context(), b.Bucket()))
}

func (b bucketClient) mustListVersions() []string {
	b.site.T.Helper()
	all, err := b.everyVersion()
	b.site.Must(err)
	return all
}

func (b bucketClient) wantSameVersions(when string, want []string) {
	b.site.T.Helper()
	if got := b.mustListVersions(); !slices.Equal(got, want) {
		b.site.T.Fatalf("%s, bucket %q has\n%s\nwant\n%s", when, b.Bucket(), strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func (b bucketClient) wantBody(key, want string) {
	b.site.T.Helper()
	if got := b.ok("GET", key, "", "").Body; got != want {
		b.site.T.Fatalf("%q in bucket %q is %q, want %q", key, b.Bucket(), got, want)
	}
}

// wantIdleAndExact waits for idle, and then compares at once.
func (b bucketClient) wantIdleAndExact(when string, replica *destination) {
	b.site.T.Helper()
	b.awaitIdle()
	replica.wantSameVersions(when, b.mustListVersions())
}
