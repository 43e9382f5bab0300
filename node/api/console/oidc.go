package console

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/partstore/partstore/node/api/sts"
	"github.com/partstore/partstore/node/auth/oidc"
)

// providersTimeout keeps the sign-in page from waiting for quorum.
const providersTimeout = 2 * time.Second

func (h *handler) addOIDCRoutes() {
	h.public("POST /api/oidc/start", h.startOIDC)
	h.public("GET "+oidc.CallbackPath+"{provider}", returnToPage)
	h.public("POST /api/oidc/finish", h.finishOIDC)
	h.public("POST /api/oidc/role", h.chooseRole)
}

type provider struct {
	Name string `json:"name"`
}

// getConfig tells the sign-in page what it can offer besides access keys.
func (h *handler) getConfig(w http.ResponseWriter, r *http.Request) error {
	config := struct {
		Providers []provider `json:"providers"`
		URL       string     `json:"url,omitempty"` // the only address at which they work
	}{Providers: []provider{}}
	if h.URL != "" {
		ctx, cancel := context.WithTimeout(r.Context(), providersTimeout)
		defer cancel()
		names, _ := h.OIDC.SignInProviders(ctx) // signing in with a key reports what is wrong
		for _, name := range names {
			config.Providers, config.URL = append(config.Providers, provider{name}), h.URL
		}
	}
	return writeJSON(w, http.StatusOK, config)
}

// startOIDC returns the provider's sign-in page, and a token that the tab keeps until it is back.
func (h *handler) startOIDC(w http.ResponseWriter, r *http.Request) error {
	var sent struct {
		Provider string `json:"provider"`
	}
	if err := readJSON(w, r, &sent); err != nil {
		return err
	}
	if h.URL == "" {
		return errNoConsoleURL
	}
	address, pending, err := h.OIDC.StartSignIn(r.Context(), h.URL, sent.Provider)
	if err != nil {
		return oidcRefusal(err)
	}
	token, err := h.Sessions.SealSignIn(pending)
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, map[string]string{"url": address, "pending": token})
}

var errNoConsoleURL = refuse(http.StatusConflict, "NotConfigured", "Single sign-on needs console_url on every node.")

// returnToPage passes the provider's response to the page after the #, which browsers do not send.
func returnToPage(w http.ResponseWriter, r *http.Request) error {
	sent, passed := r.URL.Query(), url.Values{"provider": {r.PathValue("provider")}}
	for _, name := range []string{"state", "code", "iss", "error", "error_description"} {
		if sent.Has(name) {
			passed.Set(name, sent.Get(name))
		}
	}
	w.Header().Set("Location", "../../#/signin?"+passed.Encode()) // relative, for a console under a path
	w.WriteHeader(http.StatusSeeOther)
	return nil
}

// roleOffer is a role that the user can choose by sending Offer back.
type roleOffer struct {
	Name  string `json:"name"`
	Offer string `json:"offer"`
}

// finishOIDC returns a session, or the roles to choose from if there are several.
func (h *handler) finishOIDC(w http.ResponseWriter, r *http.Request) error {
	var sent struct {
		Pending  string        `json:"pending"`
		Callback oidc.Callback `json:"callback"`
	}
	if err := readJSON(w, r, &sent); err != nil {
		return err
	}
	if h.URL == "" {
		return errNoConsoleURL
	}
	pending, err := h.Sessions.OpenSignIn(sent.Pending)
	if err != nil {
		return oidcRefusal(err)
	}
	client := h.client(r)
	if wait := h.oidcSignIns.take(client, time.Now()); wait > 0 {
		return tooManyAttempts(w, wait)
	}
	choices, err := h.OIDC.FinishSignIn(r.Context(), h.URL, pending, sent.Callback)
	if err != nil {
		h.Logger.Warn("console sign-in failed", "client", client, "provider", pending.Provider, "err", err)
		return oidcRefusal(err)
	}
	h.oidcSignIns.refund(client)
	if len(choices) == 1 {
		return h.signInAs(w, r, choices[0])
	}
	offers := make([]roleOffer, len(choices))
	for i, who := range choices {
		offers[i].Name = who.Role.Name
		if offers[i].Offer, err = h.Sessions.OfferRole(who); err != nil {
			return err
		}
	}
	return writeJSON(w, http.StatusOK, map[string]any{"display_name": choices[0].DisplayName, "roles": offers})
}

func (h *handler) chooseRole(w http.ResponseWriter, r *http.Request) error {
	var sent struct {
		Offer string `json:"offer"`
	}
	if err := readJSON(w, r, &sent); err != nil {
		return err
	}
	who, err := h.Sessions.OpenRoleOffer(r.Context(), sent.Offer)
	if err != nil {
		return oidcRefusal(err)
	}
	return h.signInAs(w, r, who)
}

func (h *handler) signInAs(w http.ResponseWriter, r *http.Request, who oidc.WebIdentity) error {
	token, err := h.Sessions.SignInWebIdentity(r.Context(), who)
	if err != nil {
		return oidcRefusal(err)
	}
	h.Logger.Info("console sign-in", "client", h.client(r), "provider", who.Role.Trust.Provider, "subject", who.Subject, "role", who.Role.Name)
	return writeJSON(w, http.StatusOK, map[string]string{"token": token})
}

func oidcRefusal(err error) error {
	failed, ok := errors.AsType[*oidc.SignInError](err)
	switch {
	case ok && failed.Outage:
		return refuse(http.StatusServiceUnavailable, "ProviderUnavailable", "%s", failed.Message)
	case ok:
		return refuse(http.StatusForbidden, "SignInFailed", "%s", failed.Message)
	case errors.Is(err, sts.ErrSignInExpired), errors.Is(err, oidc.ErrAccessDenied):
		return refuse(http.StatusForbidden, "SignInExpired", "The sign-in took more than 10 minutes, or its role has changed. Sign in again.")
	}
	return err
}
