package peer

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/partstore/partstore/chunkstore"
)

// These are the errors of this package. The methods of a remote drive (see Client.Store) return them wrapped
// together with chunkstore.ErrUnavailable.
var (
	// ErrUnreachable reports that a node could not be reached, or that its response was lost. The request may or
	// may not have been executed.
	ErrUnreachable = errors.New("node unreachable")
	// ErrNotListening is the ErrUnreachable of an address that refuses connections.
	ErrNotListening = fmt.Errorf("%w: nothing listens there", ErrUnreachable)
	// ErrUnauthorized reports that the two nodes do not have the same cluster secret.
	ErrUnauthorized = errors.New("cluster secret refused")
	// ErrWrongCluster reports that the two nodes are in different clusters, or that one of them has not joined a
	// cluster yet.
	ErrWrongCluster = errors.New("node of another cluster")
	// ErrWrongNode reports that the address now belongs to a node other than the intended one.
	ErrWrongNode = errors.New("a different node is at this address")
	// ErrUnknownDrive reports that the node does not have the requested drive.
	ErrUnknownDrive = errors.New("drive not on this node")
	// ErrUnknownService reports a Call of a service the node does not offer.
	ErrUnknownService = errors.New("unknown service")
	// ErrTooLarge reports a Call whose request or response exceeds MaxCallSize.
	ErrTooLarge = errors.New("message too large")
	// ErrBadRequest reports a message that violates the protocol.
	ErrBadRequest = errors.New("malformed peer message")
)

// codes maps errors to the codes that are sent on the wire, and back. The first matching row wins, and an error
// without a row is sent as codeInternal. The codes are part of the protocol and must not change. The HTTP status
// only helps people who read a packet capture; clients use the code.
var codes = []struct {
	code   string
	err    error
	status int
}{
	{"not_found", chunkstore.ErrNotFound, http.StatusNotFound},
	{"exists", chunkstore.ErrExists, http.StatusConflict},
	{"corrupt", chunkstore.ErrCorrupt, http.StatusUnprocessableEntity},
	{"full", chunkstore.ErrFull, http.StatusInsufficientStorage},
	{"fenced", chunkstore.ErrFenced, http.StatusServiceUnavailable},
	{"unauthorized", ErrUnauthorized, http.StatusUnauthorized},
	{"wrong_cluster", ErrWrongCluster, http.StatusMisdirectedRequest},
	{"wrong_node", ErrWrongNode, http.StatusMisdirectedRequest},
	{"unknown_store", ErrUnknownDrive, http.StatusMisdirectedRequest},
	{"unknown_service", ErrUnknownService, http.StatusNotImplemented},
	{"too_large", ErrTooLarge, http.StatusRequestEntityTooLarge},
	{"bad_request", ErrBadRequest, http.StatusBadRequest},
	{"stopping", errStopping, http.StatusServiceUnavailable},
	{"unavailable", chunkstore.ErrUnavailable, http.StatusServiceUnavailable},
}

const codeInternal = "internal"

func codeOf(err error) (code string, status int) {
	for _, row := range codes {
		if errors.Is(err, row.err) {
			return row.code, row.status
		}
	}
	return codeInternal, http.StatusInternalServerError
}

// errorOf converts an error code and text from a peer into an error. An unknown code, such as one from a newer
// release, becomes ErrUnreachable, because it does not tell whether the request was executed.
func errorOf(code, text string) error {
	for _, row := range codes {
		if row.code == code {
			return &peerError{text: text, err: row.err}
		}
	}
	return &peerError{text: code + ": " + text, err: ErrUnreachable}
}

// peerError is an error that a peer has reported, or a TLS handshake failure whose cause is known. It has its own
// message, and wraps the matching sentinel error.
type peerError struct {
	text string
	err  error
}

func (e *peerError) Error() string { return e.text }
func (e *peerError) Unwrap() error { return e.err }

// RemoteError is the error of a Handler as the calling node sees it. A Handler chooses the code by returning a
// *RemoteError, or an error that wraps one. Any other error of a Handler arrives with the code "internal".
type RemoteError struct {
	Code string // short and stable, such as "no_leader": lower-case letters, digits and _
	Text string // a human-readable message
}

func (e *RemoteError) Error() string {
	if e.Text == "" {
		return e.Code
	}
	return e.Code + ": " + e.Text
}
