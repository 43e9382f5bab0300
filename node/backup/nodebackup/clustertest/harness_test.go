// Package clustertest tests backups of whole nodes and clusters.
package clustertest

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

const testToken = "a-token-for-the-backup-tests"

// site is a cluster with one bucket, and a backup directory.
type site struct {
	*testcluster.Cluster
	dir     string
	objects map[string]string // by key
}

func startSite(t *testing.T, nodes int) *site {
	t.Helper()
	c := testcluster.Start(t, nodes, layout.Scheme{}, func(cfg *node.Config) { cfg.AdminToken = testToken })
	s := &site{c, filepath.Join(t.TempDir(), "backup"), map[string]string{}}
	s.send(http.MethodPut, "", "")
	return s
}

// run runs a subtest with an empty bucket and a new directory.
func (s *site) run(t *testing.T, name string, test func(*testing.T, *site)) {
	t.Run(name, func(t *testing.T) {
		in := &site{s.In(t), filepath.Join(t.TempDir(), "backup"), s.objects}
		for key := range in.objects {
			in.remove(key)
		}
		test(t, in)
	})
}

func (s *site) send(method, key, body string) {
	s.T.Helper()
	_, err := s.S3(1).OK(s.T.Context(), method, "/objects/"+key, body)
	s.Must(err)
}

// put stores new random objects under the keys 0, 1 and so on.
func (s *site) put(sizes ...int) {
	s.T.Helper()
	for i, size := range sizes {
		key, body := fmt.Sprint(i), make([]byte, size)
		rand.NewChaCha8(sha256.Sum256([]byte(key + s.objects[key]))).Read(body)
		s.objects[key] = string(body)
		s.send(http.MethodPut, key, s.objects[key])
	}
}

func (s *site) remove(key string) {
	s.send(http.MethodDelete, key, "")
	delete(s.objects, key)
}

func noProgress(nodebackup.Status) {}

func (s *site) try(through *admin.Client, o nodebackup.CreateOptions) (nodebackup.Created, error) {
	if o.Progress == nil {
		o.Progress = noProgress
	}
	return nodebackup.Create(s.T.Context(), through, s.dir, o)
}

// backUp makes a backup, which must be complete.
func (s *site) backUp(through *admin.Client, o nodebackup.CreateOptions) nodebackup.Created {
	s.T.Helper()
	created, err := s.try(through, o)
	if err != nil || !created.Complete() {
		s.T.Fatalf("backup: %+v, %v", created, err)
	}
	return created
}

func (s *site) onBackup(number int, use func(*nodebackup.Dir, *nodebackup.Manifest)) {
	s.T.Helper()
	d, err := nodebackup.Open(s.dir)
	s.Must(err)
	s.Must(d.Lock())
	defer d.Close()
	m, err := d.Manifest(number)
	s.Must(err)
	use(d, m)
}

// lostKeys verifies a backup.
func (s *site) lostKeys(number int) (keys []string) {
	s.T.Helper()
	s.onBackup(number, func(d *nodebackup.Dir, m *nodebackup.Manifest) {
		damage, err := d.Verify(s.T.Context(), m, noProgress)
		s.Must(err)
		for _, v := range damage.Lost {
			keys = append(keys, v.Key)
		}
	})
	return keys
}

// stored returns how often each content occurs in a chunk store of the directory.
func (s *site) stored(name string) map[string]int {
	s.T.Helper()
	drive, err := chunkstore.OpenReadOnly(chunkstore.DiskConfig{Dir: filepath.Join(s.dir, name)})
	s.Must(err)
	defer drive.Close()
	contents, block := map[string]int{}, make([]byte, layout.BlockSize)
	for _, info := range drive.Index(layout.ChunkID{}, 10_000) {
		r, err := drive.Open(s.T.Context(), info.ID, 0, -1)
		s.Must(err)
		var content []byte
		for n, err := r.Next(block); err != io.EOF; n, err = r.Next(block) {
			s.Must(err)
			content = append(content, block[:n]...)
		}
		r.Close()
		contents[string(content)]++
	}
	return contents
}

// wantOnlyCurrentData checks, without the package, that the directory has each object once, and nothing else.
func (s *site) wantOnlyCurrentData() {
	s.T.Helper()
	chunks, parts := map[string]int{}, map[string]int{}
	for _, body := range s.objects {
		switch sum := sha256.Sum256([]byte(body)); {
		case body == "":
		case s.Nodes == 1:
			chunks[body]++
		default:
			parts[body+string(sum[:])]++
		}
	}
	for name, want := range map[string]map[string]int{"chunks": chunks, "parts": parts} {
		if got := s.stored(name); !maps.Equal(got, want) {
			s.T.Fatalf("the %d %s in the directory are not the %d expected ones", len(got), name, len(want))
		}
	}
}

// files returns the contents of the directory's files, by relative path.
func (s *site) files() map[string][]byte {
	files, root := map[string][]byte{}, os.DirFS(s.dir)
	s.Must(fs.WalkDir(root, ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files[path], err = fs.ReadFile(root, path)
		}
		return err
	}))
	return files
}

func (s *site) write(name string, content []byte) {
	s.Must(os.WriteFile(filepath.Join(s.dir, name), content, 0o600))
}

// exchange is a request to the admin API that a test intercepts.
type exchange struct {
	http.ResponseWriter
	*http.Request
	body    []byte
	forward func() []byte // sends body to the node, passes on the status, and returns the response
}

func (x *exchange) respond(b []byte) {
	x.ResponseWriter.Write(b)
	x.ResponseWriter.(http.Flusher).Flush()
}

// intercept returns a client of node 1, whose requests to the given routes under /v1/backup/ go to the test.
func (s *site) intercept(routes map[string]func(*exchange)) *admin.Client {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		x := &exchange{ResponseWriter: w, Request: r}
		x.body, _ = io.ReadAll(r.Body)
		x.forward = func() []byte {
			q, _ := http.NewRequestWithContext(r.Context(), r.Method, "http://"+s.Addrs(1).Admin+r.URL.String(), bytes.NewReader(x.body))
			q.Header, q.Close = r.Header, true
			response, err := http.DefaultClient.Do(q)
			if err != nil {
				panic(http.ErrAbortHandler)
			}
			defer response.Body.Close()
			w.WriteHeader(response.StatusCode)
			b, _ := io.ReadAll(response.Body)
			return b
		}
		if handle := routes[strings.TrimPrefix(r.URL.Path, "/v1/backup/")]; handle != nil {
			handle(x)
		} else {
			x.respond(x.forward())
		}
	}))
	s.T.Cleanup(server.Close)
	client, err := admin.NewClient(server.URL, testToken)
	s.Must(err)
	return client
}
