package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/sts"
	"github.com/partstore/partstore/node/auth/iam"
)

// maxJSON limits the body of a request to the console's own routes.
const maxJSON = 16 << 10

const statusPageHint = "The status page on the admin port (7073 by default) works without quorum and shows what is wrong."

// refusal is an error as the page sees it.
type refusal struct {
	status  int
	Code    string `json:"code"`
	Message string `json:"message"`
}

func (e *refusal) Error() string { return e.Code + ": " + e.Message }

func (e *refusal) write(w http.ResponseWriter) { _ = writeJSON(w, e.status, e) } // two strings always encode

func refuse(status int, code, format string, args ...any) *refusal {
	return &refusal{status, code, fmt.Sprintf(format, args...)}
}

func invalid(format string, args ...any) *refusal {
	return refuse(http.StatusBadRequest, "InvalidRequest", format, args...)
}

var errNoRoute = refuse(http.StatusNotFound, "NotFound", "The console has no such page or operation.")

// refusalOf returns what the page is told about an error. 401 means only that the session is over.
func refusalOf(err error) *refusal {
	if own, ok := errors.AsType[*refusal](err); ok {
		return own
	}
	switch {
	case errors.Is(err, sts.ErrSessionEnded):
		return refuse(http.StatusUnauthorized, "SessionEnded", "Your session has ended. Sign in again.")
	case errors.Is(err, iam.ErrImplicitKey):
		return refuse(http.StatusForbidden, "AccessDenied", "%s", iam.ImplicitKeyMessage)
	case errors.Is(err, sts.ErrTokenTooLarge):
		return invalid("The object key or the claims of your sign-in are too long to fit in a token.")
	case errors.Is(err, shares.ErrBusy):
		return refuse(http.StatusServiceUnavailable, "SlowDown", "The node is busy. Try again in a moment.")
	case errors.Is(err, metadata.ErrNotYet):
		return refuse(http.StatusServiceUnavailable, "UpgradeRequired",
			"The console needs a finished upgrade. Upgrade every node; see partctl upgrade status.")
	case errors.Is(err, metadata.ErrUnavailable), errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return refuse(http.StatusServiceUnavailable, "ServiceUnavailable",
			"The cluster is unavailable and may have lost quorum. %s", statusPageHint)
	}
	return refuse(http.StatusInternalServerError, "InternalError", "The request failed. The node's log has the details.")
}

// fail responds with an error.
func (h *handler) fail(w http.ResponseWriter, r *http.Request, err error) {
	why := refusalOf(err)
	if why.status >= http.StatusInternalServerError && r.Context().Err() == nil {
		h.Logger.Warn("console request failed", "route", r.Pattern, "err", err)
	}
	if why.status == http.StatusUnauthorized && r.Header.Get(sessionHeader) != "" {
		// After a 401, the browser would forget the password of a proxy.
		why = &refusal{http.StatusForbidden, why.Code, why.Message}
		w.Header().Set(sessionHeader, "ended")
	} else if why.status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	// A browser that is still sending an upload would otherwise see a reset instead of the error.
	front.NewBody(r, 0).Leave(w, func() { why.write(w) })
}

// readJSON decodes the body of a request. It requires the JSON media type, which another site
// cannot send without CORS.
func readJSON(w http.ResponseWriter, r *http.Request, v any) error {
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != "application/json" {
		return refuse(http.StatusUnsupportedMediaType, "InvalidRequest", "The Content-Type must be application/json.")
	}
	text, err := io.ReadAll(http.MaxBytesReader(w, r.Body, bodyLimit(r)))
	if err == nil {
		err = strictjson.Unmarshal(text, v)
	}
	switch {
	case errors.Is(err, strictjson.ErrTrailingData):
		return invalid("The body has data after the JSON object.")
	case err != nil:
		return invalid("The body must be a JSON object of at most %d KiB: %v", bodyLimit(r)>>10, err)
	}
	return nil
}

func writeJSON(w http.ResponseWriter, status int, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return api.Document(w, status, "application/json", body)
}
