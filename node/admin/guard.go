package admin

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
)

// Access is who may use the API: whoever has a bearer token.
type Access struct {
	// Token is the one that an operator chose. Without it, and without TokensFile, the
	// API must listen on a loopback address.
	Token string

	// TokensFile has further ones, each with a name and a role: see ReadTokens.
	TokensFile string

	// Own returns the one that the node made, in place of Token, and the file in which
	// programs of this machine find it; nothing while the node has none. May be nil.
	//
	// Unless there is a TokensFile they get in without it, too, for those written before
	// there was one; pages from elsewhere that a browser there shows do not.
	Own func() (token, file string)

	// Restricted reports whether a request without a token has only RightRead, unless it
	// comes from root or from the account that runs the node. Nil: it has RightAdmin.
	Restricted func() bool
}

// TokenFile is where a program of the node's own machine finds the token.
type TokenFile struct {
	File string `json:"file"`
}

const tokenFilePath = "/v1/token-file"

func (h *handler) tokenFile(*http.Request) (any, error) {
	if _, file := h.cfg.Access.own(); file != "" {
		return TokenFile{File: file}, nil
	}
	return nil, fmt.Errorf("%w: the node has not created an admin token yet", ErrNotFound)
}

func (a Access) own() (token, file string) {
	if a.Token != "" || a.Own == nil {
		return "", ""
	}
	return a.Own()
}

// guard lets only those through who may use a route.
func (h *handler) guard(needs Right, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if ActorOf(r.Context()).User.ID != "" { // set in process, by AsConsoleUser
			next.ServeHTTP(w, r)
			return
		}
		actor, err := h.identify(r)
		if err == nil && actor.Token == "" && needs > RightRead {
			err = h.admitWithoutToken(r)
		}
		switch {
		case err != nil:
			w.Header().Set("WWW-Authenticate", "Bearer")
			h.writeError(w, r, err)
		case actor.Right < needs:
			h.log.WarnContext(r.Context(), "refused an admin request that the token's role does not allow", "actor", actor.String(), "route", r.Pattern)
			h.writeError(w, r, fmt.Errorf("%w: this request needs the role %s, but the token has the role %s", errForbidden, needs, actor.Right))
		default:
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), actorKey{}, actor)))
		}
	})
}

// identify finds out who makes a request.
func (h *handler) identify(r *http.Request) (Actor, error) {
	actor := Actor{Right: RightAdmin}
	actor.Address, _, _ = net.SplitHostPort(r.RemoteAddr)
	actor.Account, _ = url.PathUnescape(r.Header.Get(accountHeader)) // a claim that makes no sense is none
	given, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	own, _ := h.cfg.Access.own()
	for _, t := range append([]Token{{"admin_token", RightAdmin, cmp.Or(h.cfg.Access.Token, own)}}, h.listed.now()...) {
		if isToken(given, t.Secret) {
			actor.Token, actor.Right = t.Name, t.Right
			return actor, nil
		}
	}
	switch {
	case h.cfg.Access.Token != "" || h.cfg.Access.TokensFile != "":
		return Actor{}, ErrUnauthorized
	case isOfPage(r):
		return Actor{}, fmt.Errorf("%w: requests from web pages, or to a host name other than this machine's, need a token", ErrUnauthorized)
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
		"run the command with sudo, or pass the node's token with --token-file", ErrUnauthorized, err)
}

// isToken reports whether a request brought a token, which is "" if there is none.
func isToken(given, token string) bool {
	// Digests have one length, so the comparison tells nothing by its time.
	got, want := sha256.Sum256([]byte(given)), sha256.Sum256([]byte(token))
	return token != "" && subtle.ConstantTimeCompare(got[:], want[:]) == 1
}

// isOfPage reports whether a browser on this machine may have sent the request for a
// page from elsewhere. Such a page may also have had its own name lead here.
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
	machine, _ := os.Hostname() // without a name it has none
	return host != "" && net.ParseIP(host) == nil && host != "localhost" && !strings.HasSuffix(host, ".localhost") && host != strings.ToLower(machine)
}
