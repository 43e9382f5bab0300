package admin

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// AuditMessage is the message of every log line that says who changed something.
const AuditMessage = "audit"

// Actor is who made a request.
type Actor struct {
	Token   string // the token's name; "" for a local program without a token
	Address string
	Account string // on the actor's machine, as the actor claims
	Right   Right

	// User is set in place of Token if the request comes from the web console; see AsConsoleUser.
	User ConsoleUser
}

// accountHeader carries Actor.Account.
const accountHeader = "Partstore-Account"

func (a Actor) String() string {
	if a.User.ID != "" {
		return a.User.String() + ", from " + a.Address
	}
	text := "no token"
	if a.Token != "" {
		text = "token " + strconv.Quote(a.Token)
	}
	if a.Account != "" {
		text += fmt.Sprintf(", account %.64q", a.Account)
	}
	return text + ", from " + a.Address
}

type (
	accountKey struct{}
	actorKey   struct{}
	auditKey   struct{}
)

// WithAccount makes a Client report the local account on whose behalf it calls.
func WithAccount(ctx context.Context, account string) context.Context {
	return context.WithValue(ctx, accountKey{}, account)
}

// ActorOf returns who made the request that a Service is called for.
func ActorOf(ctx context.Context) Actor {
	a, _ := ctx.Value(actorKey{}).(Actor)
	return a
}

// dryRunParam turns a change into a preview, in the routes that accept it.
const dryRunParam = "dry_run"

// auditRule describes the audit record of a route.
type auditRule struct {
	event  string   // the kind of event, or noEvent
	what   string   // empty if the route leaves no record
	params []string // the query parameters to record
}

// noEvent is for changes that are only logged: they are too frequent, or the service records its own event.
const noEvent = ""

// audited logs who called an endpoint, and records an event if it succeeds. The record has the
// listed parameters, but not after a refusal: they may be a secret in the wrong place.
func (h *handler) audited(b Binding) answerFunc {
	event, what, params := b.route.audit.event, b.route.audit.what, b.route.audit.params
	if what == "" {
		return b.answer
	}
	return func(r *http.Request) (any, error) {
		ctx, actor := r.Context(), ActorOf(r.Context())
		var notes auditNotes
		answer, err := b.answer(r.WithContext(context.WithValue(ctx, auditKey{}, &notes)))
		if dry, _ := strconv.ParseBool(r.URL.Query().Get(dryRunParam)); notes.dryRun || dry && slices.Contains(params, dryRunParam) {
			return answer, err
		}
		if err != nil {
			_, code := statusOf(err)
			h.log.InfoContext(ctx, AuditMessage, "actor", actor.String(), "what", what, "result", code)
			return nil, err
		}
		did := what + details(r, params, answer) + notes.details
		h.log.InfoContext(ctx, AuditMessage, "actor", actor.String(), "what", did, "result", "done")
		if event != noEvent && h.cfg.Record != nil {
			h.cfg.Record(ctx, event, fmt.Sprintf("%s (%s)", did, actor))
		}
		return answer, nil
	}
}

// auditNotes is what a handler with a JSON body adds to its audit record. Nothing of a body is
// recorded automatically, because it may contain secrets.
type auditNotes struct {
	details string
	dryRun  bool
}

// AuditDetail adds name=value to the audit record of a successful request, unless value is empty.
// Never pass it a secret.
func AuditDetail(ctx context.Context, name, value string) {
	if notes, ok := ctx.Value(auditKey{}).(*auditNotes); ok && value != "" {
		notes.details += fmt.Sprintf(" %s=%.200q", name, value)
	}
}

// AuditDryRun marks a request as one that changes nothing, so it leaves no audit record.
func AuditDryRun(ctx context.Context) {
	if notes, ok := ctx.Value(auditKey{}).(*auditNotes); ok {
		notes.dryRun = true
	}
}

// details lists the parameters of a change, and the ID of what it made.
func details(r *http.Request, params []string, answer any) string {
	var b strings.Builder
	query := r.URL.Query()
	for _, name := range params {
		switch value := query.Get(name); {
		case value == "" || name == dryRunParam:
		case slices.Contains([]string{"id", "user", "name", "bucket", "key", "path"}, name):
			fmt.Fprintf(&b, " %s=%.200q", name, value) // people choose these
		default:
			fmt.Fprintf(&b, " %s=%.64s", name, value)
		}
	}
	switch made := answer.(type) {
	case User:
		fmt.Fprintf(&b, " id=%q", made.ID)
	case NewKey:
		fmt.Fprintf(&b, " id=%q", made.ID)
	}
	return b.String()
}
