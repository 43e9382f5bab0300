package admin

import (
	"context"
	"fmt"
	"strconv"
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

// AccountHeader carries Actor.Account.
const AccountHeader = "Partstore-Account"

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

// WithActor returns the context of a request that the server has authenticated.
func WithActor(ctx context.Context, a Actor) context.Context {
	return context.WithValue(ctx, actorKey{}, a)
}

// ActorOf returns who made the request that is being served.
func ActorOf(ctx context.Context) Actor {
	a, _ := ctx.Value(actorKey{}).(Actor)
	return a
}

// DryRunParam turns a change into a preview, in the routes that accept it.
const DryRunParam = "dry_run"

// AuditRule describes the audit record of a route.
type AuditRule struct {
	Event  string   // the kind of event, or noEvent
	What   string   // empty if the route leaves no record
	Params []string // the query parameters to record
}

// NoEvent is for changes that are only logged: they are too frequent, or the service records its own event.
const NoEvent = ""

// AuditNotes is what a handler with a JSON body adds to its audit record. Nothing of a body is
// recorded automatically, because it may contain secrets.
type AuditNotes struct {
	Details string
	DryRun  bool
}

// WithAuditNotes returns a context in which AuditDetail and AuditDryRun fill in notes.
func WithAuditNotes(ctx context.Context, notes *AuditNotes) context.Context {
	return context.WithValue(ctx, auditKey{}, notes)
}

// AuditDetail adds name=value to the audit record of a successful request, unless value is empty.
// Never pass it a secret.
func AuditDetail(ctx context.Context, name, value string) {
	if notes, ok := ctx.Value(auditKey{}).(*AuditNotes); ok && value != "" {
		notes.Details += fmt.Sprintf(" %s=%.200q", name, value)
	}
}

// AuditDryRun marks a request as one that changes nothing, so it leaves no audit record.
func AuditDryRun(ctx context.Context) {
	if notes, ok := ctx.Value(auditKey{}).(*AuditNotes); ok {
		notes.DryRun = true
	}
}
