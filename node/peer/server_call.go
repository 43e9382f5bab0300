package peer

import (
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/partstore/partstore/internal/layout"
)

// serveCall serves a service call over HTTP. It looks up the service before it checks the credentials, because the
// check depends on the service. Only the services in ServerConfig.FormationCalls accept a caller that has not
// joined a cluster.
func (s *Server) serveCall(w http.ResponseWriter, r *http.Request) {
	service := r.PathValue("service")
	access := accessRule{anyNode: true}
	h, ok := s.cfg.Calls[service]
	if !ok {
		if h, ok = s.cfg.FormationCalls[service]; ok {
			access.formation = true
		}
	}
	s.handle(access, func(w http.ResponseWriter, r *http.Request, from layout.NodeID) error {
		if !ok {
			return fmt.Errorf("%w: %q", ErrUnknownService, service)
		}
		return runCall(w, r, from, h)
	})(w, r)
}

func runCall(w http.ResponseWriter, r *http.Request, from layout.NodeID, h Handler) error {
	request, err := readRequest(r)
	if err != nil {
		return err
	}
	response, err := h(r.Context(), from, request)
	if err != nil {
		if remote := (*RemoteError)(nil); errors.As(err, &remote) {
			return remote
		}
		return &RemoteError{Code: codeInternal, Text: err.Error()}
	}
	if len(response) > MaxCallSize {
		return fmt.Errorf("response of %d bytes: %w", len(response), ErrTooLarge)
	}
	_, _ = w.Write(response) // fails only if the caller has disconnected
	return nil
}

func readRequest(r *http.Request) ([]byte, error) {
	if r.ContentLength > MaxCallSize {
		return nil, fmt.Errorf("request of %d bytes: %w", r.ContentLength, ErrTooLarge)
	}
	request, err := io.ReadAll(io.LimitReader(r.Body, MaxCallSize+1))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadRequest, err)
	}
	if len(request) > MaxCallSize {
		return nil, fmt.Errorf("request: %w", ErrTooLarge)
	}
	return request, nil
}
