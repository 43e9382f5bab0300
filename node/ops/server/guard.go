package server

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

// Access holds the bearer tokens that give access to the API.
type Access struct {
	// Token is the one that an operator chose. Without it, and without TokensFile, the
	// API must listen on a loopback address.
	Token string

	// CurrentToken, if not nil, replaces Token for each request.
	CurrentToken func() string

	// TokensFile has further ones, each with a name and a role: see ReadTokens.
	TokensFile string

	// Own returns the token that the node generated instead of Token, and the file from which local programs read it. Both
	// are empty while the node has no such token. Own may be nil.
	//
	// Unless TokensFile is set, local programs are also admitted without this token, for compatibility. Web pages from
	// other origins in a local browser are not.
	Own func() (token, file string)

	// Restricted reports whether a request without a token has only RightRead, unless it
	// comes from root or from the account that runs the node. Nil: it has RightAdmin.
	Restricted func() bool
}

func (h *handler) tokenFile(http.ResponseWriter, *http.Request) (any, error) {
	if _, file := h.cfg.Access.current().own(); file != "" {
		return admin.TokenFile{File: file}, nil
	}
	return nil, fmt.Errorf("%w: the node has not created an admin token yet", admin.ErrNotFound)
}

func (a Access) current() Access {
	if a.CurrentToken != nil {
		a.Token = a.CurrentToken()
	}
	return a
}

func (a Access) own() (token, file string) {
	if a.Token != "" || a.Own == nil {
		return "", ""
	}
	return a.Own()
}

// guard refuses callers who may not use a route.
func (h *handler) guard(needs admin.Right, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if admin.ActorOf(r.Context()).User.ID != "" { // set in process, by AsConsoleUser
			next.ServeHTTP(w, r)
			return
		}
		actor, err := h.identify(r)
		if err == nil && actor.Token == "" && needs > admin.RightRead {
			err = h.admitWithoutToken(r)
		}
		switch {
		case err != nil:
			w.Header().Set("WWW-Authenticate", "Bearer")
			h.writeError(w, r, err)
		case actor.Right < needs:
			h.log.WarnContext(r.Context(), "refused an admin request that the token's role does not allow", "actor", actor.String(), "route", r.Pattern)
			h.writeError(w, r, fmt.Errorf("%w: this request needs the role %s, but the token has the role %s", admin.ErrForbidden, needs, actor.Right))
		default:
			next.ServeHTTP(w, r.WithContext(admin.WithActor(r.Context(), actor)))
		}
	})
}

// identify finds out who makes a request.
func (h *handler) identify(r *http.Request) (admin.Actor, error) {
	actor := admin.Actor{Right: admin.RightAdmin}
	actor.Address, _, _ = net.SplitHostPort(r.RemoteAddr)
	actor.Account, _ = url.PathUnescape(r.Header.Get(admin.AccountHeader)) // ignore a malformed account
	given, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	access := h.cfg.Access.current()
	own, _ := access.own()
	main := admin.Token{Name: "admin_token", Right: admin.RightAdmin, Secret: cmp.Or(access.Token, own)}
	for _, t := range append([]admin.Token{main}, h.listed.now()...) {
		if isToken(given, t.Secret) {
			actor.Token, actor.Right = t.Name, t.Right
			return actor, nil
		}
	}
	switch {
	case access.Token != "" || access.TokensFile != "":
		return admin.Actor{}, admin.ErrUnauthorized
	case isOfPage(r):
		return admin.Actor{}, fmt.Errorf("%w: requests from web pages, or to a host name other than this machine's, need a token", admin.ErrUnauthorized)
	case own != "" && !h.cfg.Access.restricted():
		h.warned.Do(func() {
			h.log.Info("the admin API was used without a token, and every local account may make changes this way; set admin_local_access to restricted, or set admin_token", "path", r.URL.Path)
		})
	}
	return actor, nil
}

func (a Access) restricted() bool { return a.Restricted != nil && a.Restricted() }

// admitWithoutToken returns nil if a request that has no token may change something or read secrets.
func (h *handler) admitWithoutToken(r *http.Request) error {
	if !h.cfg.Access.restricted() {
		return nil
	}
	err := checkCaller(r)
	if err == nil {
		return nil
	}
	h.log.WarnContext(r.Context(), "refused an admin request without a token", "route", r.Pattern, "reason", err)
	return fmt.Errorf("%w: without a token, only root and the account that runs partd may make changes or read secrets, and %w; "+
		"run the command with sudo, or pass the node's token with --token-file", admin.ErrUnauthorized, err)
}

// isToken reports whether a request has the given token. An empty token never matches.
func isToken(given, token string) bool {
	// Digests have a fixed length, so the time of the comparison reveals nothing.
	got, want := sha256.Sum256([]byte(given)), sha256.Sum256([]byte(token))
	return token != "" && subtle.ConstantTimeCompare(got[:], want[:]) == 1
}

// isOfPage reports whether a local browser may have sent the request for a page from another origin, including one that
// uses DNS rebinding.
func isOfPage(r *http.Request) bool {
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" && site != "none" && site != "same-origin" {
		return true
	}
	if origin := r.Header.Get("Origin"); origin != "" && origin != "http://"+r.Host && origin != "https://"+r.Host {
		return true
	}
	host, _, err := net.SplitHostPort(r.Host)
	if err != nil {
		host = strings.Trim(r.Host, "[]")
	}
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	machine, _ := os.Hostname() // after an error, the name is empty
	return host != "" && net.ParseIP(host) == nil && host != "localhost" && !strings.HasSuffix(host, ".localhost") && host != strings.ToLower(machine)
}
