package console

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/api/console/internal/zipstream"
	"github.com/partstore/partstore/node/api/sts"
)

const (
	maxZIPIndex = 64 << 20              // memory for the directory, names and reports of one ZIP
	zipStep     = 64 << 10              // in which that memory is taken from the budget
	zipPage     = "200"                 // keys in a listing
	zipBuffers  = 1<<20 + zipAheadBytes // memory for one listing, and for the files that are read ahead
	zipAttempts = 4                     // of a request that gets status 503
)

// zipJob walks through a selection with the user's S3 requests.
type zipJob struct {
	h         *handler
	w         http.ResponseWriter
	r         *http.Request
	session   atomic.Pointer[sts.ConsoleSession]
	selection zipSelection

	names   *zipstream.Names
	entries int
	omitted []omission
	renamed []string // lines of the report

	memory     *front.Body
	used, held int
}

// omission is a file or folder that S3 refused.
type omission struct {
	Key    string `json:"key"`
	Reason string `json:"reason"`
}

// newZIPJob returns a job without a selection. The caller must release its memory.
func (h *handler) newZIPJob(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession) (*zipJob, error) {
	j := &zipJob{h: h, w: w, r: r, names: zipstream.NewNames(), memory: front.NewBody(r, 0)}
	j.session.Store(s)
	j.memory.Share(r.Context(), shares.Client{User: s.User.ID, Address: h.client(r)}, h.Memory, h.Logger)
	length := r.ContentLength
	if length < 0 {
		length = bodyLimit(r)
	}
	return j, j.memory.Hold(zipBuffers + 8*length) // short names grow when they are decoded
}

// keep accounts for memory that stays in use until the end.
func (j *zipJob) keep(n int) error {
	for j.used += n; j.held < j.used+j.names.Memory(); j.held += zipStep {
		if j.held >= maxZIPIndex {
			return refuse(http.StatusBadRequest, "TooManyFiles", "One ZIP can hold only %d of these files. Select fewer, or use an S3 client.", j.entries)
		}
		if err := j.memory.Hold(zipStep); errors.Is(err, shares.ErrBusy) {
			return refuse(http.StatusServiceUnavailable, "SlowDown", "The node has no memory for a ZIP of this many files. Select fewer, or try again later.")
		} else if err != nil {
			return err
		}
	}
	return nil
}

// entryName reserves the name and the memory of an entry.
func (j *zipJob) entryName(key string, folder bool) (string, error) {
	wanted, choose := strings.TrimPrefix(key, j.selection.Prefix), j.names.File
	if folder {
		choose = j.names.Folder
	}
	name, line := choose(wanted), ""
	if name != wanted {
		line = fmt.Sprintf("%q is saved as %q\n", key, name)
		j.renamed = append(j.renamed, line)
	}
	j.entries++
	return name, j.keep(zipstream.RecordSize(name) + 2*len(line))
}

// walk runs a task for each selected file and folder marker. It notes what S3 refuses, and stops at any other error.
func (j *zipJob) walk(taskFor func(zipFile) zipTask) error {
	q := newZIPQueue()
	defer q.close()
	visit := func(f zipFile) error {
		t := taskFor(f)
		finish := t.finish
		t.finish = func() error { return j.omitIfRefused(f.key, finish()) }
		return q.add(&t)
	}
	for _, name := range j.selection.Files {
		if err := visit(zipFile{key: j.selection.Prefix + name, size: -1}); err != nil {
			return err
		}
	}
	for _, name := range j.selection.Folders {
		if err := j.walkFolder(j.selection.Prefix+name, visit); err != nil {
			return err
		}
	}
	return q.finishAll()
}

func (j *zipJob) walkFolder(prefix string, visit func(zipFile) error) error {
	query := url.Values{"list-type": {"2"}, "prefix": {prefix}, "encoding-type": {"url"}, "max-keys": {zipPage}}
	for {
		response, err := j.get("ListObjectsV2", pathStyle(j.selection.Bucket, "", query), nil, func(int, http.Header) bool { return false })
		if err != nil {
			return j.omitIfRefused(prefix, err)
		}
		var page struct {
			NextContinuationToken string
			Contents              []struct {
				Key  string
				Size int64
			}
		}
		if err := xml.Unmarshal(response.kept.Bytes(), &page); err != nil {
			return err
		}
		for _, o := range page.Contents {
			key, err := url.QueryUnescape(o.Key)
			if folder := o.Size == 0 && strings.HasSuffix(key, "/"); err == nil && (!folder || key != j.selection.Prefix) {
				err = visit(zipFile{key, folder, o.Size})
			}
			if err != nil {
				return err
			}
		}
		if page.NextContinuationToken == "" {
			return nil
		}
		query.Set("continuation-token", page.NextContinuationToken)
	}
}

// omittedCodes are the errors besides status 403 for which a file is left out. InvalidRequest means SSE-C.
var omittedCodes = []string{"NoSuchKey", "InvalidRequest", "KMS.DisabledException", "KMS.NotFoundException"}

// omitIfRefused notes an error that affects only one key and would not go away on a retry. It returns any other.
func (j *zipJob) omitIfRefused(key string, err error) error {
	why, ok := errors.AsType[*refusal](err)
	if !ok || why.status != http.StatusForbidden && !slices.Contains(omittedCodes, why.Code) {
		return err
	}
	j.omitted = append(j.omitted, omission{key, why.Message})
	return j.keep(2 * (64 + len(key) + len(why.Message))) // and its line in the report
}

// get makes an S3 request with the user's current permissions. See newRelay for w and begin.
func (j *zipJob) get(operation string, target *url.URL, w http.ResponseWriter, begin func(int, http.Header) bool) (*relay, error) {
	ctx := j.r.Context()
	for attempt := 1; ctx.Err() == nil; attempt++ {
		session := *j.session.Load()
		credential, valid, err := session.Credential.Refresher.Refresh(ctx)
		if err != nil {
			return nil, err
		} else if !valid {
			return nil, sts.ErrSessionEnded
		}
		session.Credential = credential
		j.session.Store(&session)
		inner, response := bareRequest(j.r, &session, target, operation), newRelay(w, begin)
		inner.Method = http.MethodGet
		switch j.h.S3.ServeHTTP(response, inner); {
		case response.status == http.StatusOK:
			return response, nil
		case response.status != http.StatusServiceUnavailable || attempt == zipAttempts:
			return nil, response.refusal()
		}
		_ = tick.Sleep(ctx, time.Second) // the loop checks ctx
	}
	return nil, ctx.Err()
}
