package server

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// audited logs who called an endpoint, and records an event if it succeeds. The record has the
// listed parameters, but not after a refusal: they may be a secret in the wrong place.
func (h *handler) audited(b admin.Binding) admin.AnswerFunc {
	event, what, params := b.Route.Audit.Event, b.Route.Audit.What, b.Route.Audit.Params
	if what == "" {
		return b.Answer
	}
	return func(w http.ResponseWriter, r *http.Request) (any, error) {
		ctx, actor := r.Context(), admin.ActorOf(r.Context())
		var notes admin.AuditNotes
		answer, err := b.Answer(w, r.WithContext(admin.WithAuditNotes(ctx, &notes)))
		if dry, _ := strconv.ParseBool(r.URL.Query().Get(admin.DryRunParam)); notes.DryRun || dry && slices.Contains(params, admin.DryRunParam) {
			return answer, err
		}
		if err != nil {
			_, code := admin.StatusOf(err)
			h.log.InfoContext(ctx, admin.AuditMessage, "actor", actor.String(), "what", what, "result", code)
			if errors.Is(err, metadata.ErrUnavailable) {
				err = fmt.Errorf("%w; the change may still take effect, so check before you rely on either outcome", err)
			}
			return answer, err
		}
		did := what + details(r, params, answer) + notes.Details
		h.log.InfoContext(ctx, admin.AuditMessage, "actor", actor.String(), "what", did, "result", "done")
		if event != admin.NoEvent && h.cfg.Record != nil {
			h.cfg.Record(ctx, event, fmt.Sprintf("%s (%s)", did, actor))
		}
		return answer, nil
	}
}

// details lists the parameters of a change, and the ID of what it made.
func details(r *http.Request, params []string, answer any) string {
	var b strings.Builder
	query := r.URL.Query()
	for _, name := range params {
		switch value := query.Get(name); {
		case value == "" || name == admin.DryRunParam:
		case slices.Contains([]string{"id", "user", "name", "bucket", "key", "path"}, name):
			fmt.Fprintf(&b, " %s=%.200q", name, value) // people choose these
		default:
			fmt.Fprintf(&b, " %s=%.64s", name, value)
		}
	}
	switch made := answer.(type) {
	case admin.User:
		fmt.Fprintf(&b, " id=%q", made.ID)
	case admin.NewKey:
		fmt.Fprintf(&b, " id=%q", made.ID)
	}
	return b.String()
}
