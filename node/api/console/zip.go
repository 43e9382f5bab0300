package console

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/partstore/partstore/node/api/sts"
)

// A ZIP download takes two requests. The first checks a selection, and returns a ticket with its
// digest. The browser then posts the selection as a form, because it does not fit in a URL. Nodes
// keep nothing in between, so any node can serve the second request.

const (
	maxZIPRequest = 700 << 10 // in base64, this stays within maxZIPForm
	maxZIPForm    = 1 << 20   // nginx's default limit for a body
	zipSample     = 200       // files that are checked before the download
)

func (h *handler) addZIPRoutes() {
	h.private("POST /api/zip", h.prepareZIP)
	h.handle("POST /zip", h.downloadZIP)
}

// zipPlan tells the page what to post, and what to expect.
type zipPlan struct {
	URL       string     `json:"url"`
	Selection string     `json:"selection"`
	Files     int        `json:"files"`
	Omitted   []omission `json:"omitted"` // only those found in the sample
}

// prepareZIP finds the problems that a running download could no longer explain.
func (h *handler) prepareZIP(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession) error {
	job, err := h.newZIPJob(w, r, s)
	if err != nil {
		return err
	}
	defer job.memory.Release()
	var sent json.RawMessage
	if err := readJSON(w, r, &sent); err != nil {
		return err
	}
	if err := job.selection.decode(sent); err != nil {
		return err
	}
	plan := zipPlan{Selection: base64.RawURLEncoding.EncodeToString(sent)}
	err = job.walk(func(f zipFile) (t zipTask) {
		if !f.folder {
			plan.Files++
		}
		var refused error
		if !f.folder && plan.Files <= zipSample {
			t.prepare = func() { _, refused = h.checkReadable(nil, r, s, objectName{Bucket: job.selection.Bucket, Key: f.key}) }
		}
		t.finish = func() (err error) {
			if refused == nil {
				_, err = job.entryName(f.key, f.folder)
			}
			return cmp.Or(refused, err)
		}
		return t
	})
	switch {
	case err != nil:
		return err
	case job.entries == 0 && len(job.omitted) > 0:
		return refuse(http.StatusForbidden, "NothingToDownload", "Nothing in this selection can be downloaded. %s", job.omitted[0].Reason)
	case job.entries == 0:
		return refuse(http.StatusNotFound, "NothingToDownload", "There are no files to download here.")
	}
	token, _, err := h.Sessions.IssueTicket(s, sts.Ticket{Selection: selectionDigest(sent)})
	if err != nil {
		return err
	}
	plan.URL, plan.Omitted = "zip?ticket="+token, job.omitted[:min(len(job.omitted), zipSample)]
	return writeJSON(w, http.StatusOK, plan)
}

func selectionDigest(text []byte) string { return fmt.Sprintf("%x", sha256.Sum256(text)) }

func (h *handler) downloadZIP(w http.ResponseWriter, r *http.Request) error {
	allowFrame(w.Header(), "sandbox allow-downloads allow-same-origin") // the page reads an error from a hidden frame
	s, ticket, err := h.Sessions.OpenTicket(r.Context(), r.URL.Query().Get("ticket"))
	if errors.Is(err, sts.ErrSessionEnded) {
		return errInvalidTicket
	} else if err != nil {
		return err
	}
	return h.withBody(r, s.User.ID, func(r *http.Request) error {
		job, err := h.newZIPJob(w, r, s)
		if err != nil {
			return err
		}
		defer job.memory.Release()
		form, errRead := io.ReadAll(r.Body)
		sent, errDecode := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(string(form), "selection="))
		if cmp.Or(errRead, errDecode) != nil || selectionDigest(sent) != ticket.Selection {
			return errInvalidTicket
		}
		if err := job.selection.decode(sent); err != nil {
			return err
		}
		return job.stream()
	})
}
