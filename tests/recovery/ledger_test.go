package recovery

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/node/datadir"
)

// ledger is what the cluster acknowledged, and the key to read it with.
type ledger struct {
	Keys    signature.Signer
	Objects []object
	writes  int // attempts, each with a key of its own
}

type object struct {
	Key       string
	Size      int
	Encrypted bool // with SSE-S3
	Deleted   bool
	Recent    bool // written since the nodes last stopped cleanly
	mayBeLost bool // the fault destroyed its only copy
}

const bucket = "/recovery"

func (o object) path() string { return bucket + "/" + o.Key }

func (o object) body() []byte {
	b := make([]byte, o.Size)
	_, _ = rand.NewChaCha8(sha256.Sum256([]byte(o.Key))).Read(b) // never fails
	return b
}

func (c *cluster) readKeys(m *machine) {
	c.t.Helper()
	secrets, err := datadir.LoadSecrets(m.dataDir())
	c.must(err)
	c.Keys = signature.Signer{AccessKeyID: secrets.AccessKeyID, Secret: secrets.SecretAccessKey, Region: "us-east-1"}
}

var client = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 10 * time.Second}

// refusal is an S3 error response.
type refusal struct {
	status int
	text   string
}

func (r refusal) Error() string { return r.text }

func hasStatus(err error, status int) bool {
	var r refusal
	return errors.As(err, &r) && r.status == status
}

// request sends one S3 request to the node, without retries.
func (m *machine) request(method, path string, body []byte, header ...string) ([]byte, error) {
	s3 := testnodes.S3{URL: "http://" + m.c.lan.Addr(m.host) + ":9000", Key: m.c.Keys, HTTP: client}
	r, err := s3.OK(m.c.t.Context(), method, path, string(body), header...)
	if r.Status >= http.StatusMultipleChoices {
		return nil, refusal{r.Status, fmt.Sprintf("%s: %v", m.name, err)}
	}
	return []byte(r.Body), err
}

// put stores an object under a new key, and records it if that is acknowledged.
func (m *machine) put(o object) error {
	m.c.writes++
	o.Key = fmt.Sprintf("object-%d-%d", len(m.c.Objects), m.c.writes)
	var header []string
	if o.Encrypted {
		header = []string{"X-Amz-Server-Side-Encryption", "AES256"}
	}
	_, err := m.request(http.MethodPut, o.path(), o.body(), header...)
	if hasStatus(err, http.StatusNotFound) {
		if _, err = m.request(http.MethodPut, bucket, nil); err == nil {
			return m.put(o)
		}
	}
	if err == nil {
		m.c.Objects = append(m.c.Objects, o)
	}
	return err
}

// store writes objects through all nodes in turn.
func (c *cluster) store(objects ...object) {
	c.t.Helper()
	members := c.members()
	for i, o := range objects {
		c.await("an upload", func() error { return members[i%len(members)].put(o) })
	}
}

func smallObjects(n int) []object { return slices.Repeat([]object{{Size: 5000}}, n) }

func (c *cluster) delete(i int) {
	c.t.Helper()
	c.await("a delete", func() error {
		_, err := c.members()[0].request(http.MethodDelete, c.Objects[i].path(), nil)
		return err
	})
	c.Objects[i].Deleted = true
}

// read reads every object from the node. It counts those that are missing and may be, and
// returns the first error of another. A wrong answer fails the test at once.
func (m *machine) read() (lost int, err error) {
	m.c.t.Helper()
	for _, o := range m.c.Objects {
		got, err := m.request(http.MethodGet, o.path(), nil)
		absent := hasStatus(err, http.StatusNotFound)
		switch {
		case err == nil && !bytes.Equal(got, o.body()):
			m.c.t.Fatalf("%s served wrong bytes for %s", m.name, o.Key)
		case o.Deleted && (absent || o.mayBeLost), !o.Deleted && err == nil:
		case o.mayBeLost:
			lost++
		case err == nil:
			m.c.t.Fatalf("%s served %s, which was deleted", m.name, o.Key)
		case absent:
			m.c.t.Fatalf("an acknowledged object is gone: %v", err)
		default:
			return lost, err
		}
	}
	return lost, nil
}

// serves checks that every member accepts an upload and serves every object that has a
// surviving copy. It returns how many others are missing.
func (c *cluster) serves() (lost int, err error) {
	c.t.Helper()
	for _, m := range c.members() {
		if err := m.put(object{Size: 3000}); err != nil {
			return 0, err
		}
	}
	for _, m := range c.members() {
		if lost, err = m.read(); err != nil {
			return 0, err
		}
	}
	return lost, nil
}

func (c *cluster) awaitService() {
	c.t.Helper()
	c.await("every node serves reads and writes", func() error {
		_, err := c.serves()
		return err
	})
}
