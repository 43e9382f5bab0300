package peer

import (
	"bufio"
	"bytes"
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base32"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// JoinToken is a join token. It lets a machine that does not have the cluster's secrets request them from a node.
// A token is derived from the cluster secret and the token's expiry time, so every node can verify a token and no
// node has to store it.
//
// The joining machine and the node prove to each other that they know the token. Each presents a TLS certificate
// that is signed with a key derived from the token. The token therefore also authenticates the cluster to the
// joining machine. See "Join tokens" in DESIGN.md.
type JoinToken struct {
	until uint32 // expiry, as Unix time in minutes
	key   [17]byte
}

// NewJoinToken derives a join token from the cluster secret. The token expires at the given time, rounded down to
// the minute.
func NewJoinToken(secret string, until time.Time) (i JoinToken, err error) {
	i.until = uint32(until.Unix() / 60)
	key, err := hkdf.Key(sha256.New, []byte(secret), nil, "partstore invitation 1 "+strconv.Itoa(int(i.until)), len(i.key))
	copy(i.key[:], key)
	return i, err
}

// Until returns when the token expires.
func (i JoinToken) Until() time.Time { return time.Unix(60*int64(i.until), 0) }

// The text form of a token is one word of lower-case letters and digits, so that it is easy to copy whole. It is
// invitationMark followed by the base32 encoding of the expiry (4 bytes), the key, and a CRC-32C of both.
const (
	joinTokenMark = "join"
	joinTokenSize = 4 + len(JoinToken{}.key) + 4 // a multiple of 5, so the last base32 character has no unused bits
)

var errJoinToken = errors.New("invalid join token: copy the whole token, or create one with \"partctl node invite\"")

func joinTokenEncoding() *base32.Encoding {
	return base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)
}

func (i JoinToken) String() string {
	b := append(binary.BigEndian.AppendUint32(nil, i.until), i.key[:]...)
	return joinTokenMark + joinTokenEncoding().EncodeToString(binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli))))
}

// ParseJoinToken parses the output of String. It ignores white space, in case a terminal has wrapped the line.
func ParseJoinToken(text string) (i JoinToken, err error) {
	word := strings.Join(strings.Fields(text), "")
	b, err := joinTokenEncoding().DecodeString(strings.TrimPrefix(word, joinTokenMark))
	if err != nil || len(b) != joinTokenSize {
		return i, errJoinToken
	}
	i.until = binary.BigEndian.Uint32(b)
	copy(i.key[:], b[4:])
	if i.String() != word {
		return i, errJoinToken
	}
	return i, nil
}

// joinTokenName is the suffix of the TLS server name that a joining machine requests. The full name is the
// token's expiry followed by this suffix. The node reads the expiry from the name, and derives the token from the
// expiry and the cluster secret. The certificates of both ends contain the full name.
const joinTokenName = ".invitation.partstore"

func (i JoinToken) name() string { return strconv.Itoa(int(i.until)) + joinTokenName }

func (i JoinToken) issuer(self layout.NodeID) (*issuer, error) {
	return newIssuer(self, i.name(), string(i.key[:]))
}

// invited derives the join token that belongs to a TLS server name. ok is false if the name is not a token's name,
// or if this server does not accept join requests.
func (s *Server) invited(name string) (i JoinToken, ok bool) {
	until, ok := strings.CutSuffix(name, joinTokenName)
	minutes, err := strconv.ParseUint(until, 10, 32)
	if !ok || err != nil || s.cfg.Invited == nil {
		return i, false
	}
	i, err = NewJoinToken(s.cfg.Secret, time.Unix(60*int64(minutes), 0))
	return i, err == nil
}

// serveInvited serves the request of a joining machine, which the TLS handshake has already authenticated. The
// machine cannot use any other HTTP route, because those routes require an Authorization header that is derived
// from the cluster secret.
func (s *Server) serveInvited(w http.ResponseWriter, r *http.Request) {
	w.Header()[headerNode] = []string{s.cfg.Self.String()}
	var err error = ErrUnauthorized
	if r.TLS != nil {
		if i, ok := s.invited(r.TLS.ServerName); ok {
			err = runCall(w, r, layout.NodeID{}, func(ctx context.Context, _ layout.NodeID, request []byte) ([]byte, error) {
				return s.cfg.Invited(ctx, i.Until(), request)
			})
		}
	}
	if err != nil {
		s.writeError(w, r, err)
	}
}

// Accept uses the token to send a join request to the node at addr, and returns the response of that node's
// ServerConfig.Invited. It returns ErrUnauthorized if the token is not from that node's cluster.
func (i JoinToken) Accept(ctx context.Context, addr string, request []byte) ([]byte, error) {
	certs, err := i.issuer(layout.NewNodeID()) // certificates need a node ID, and this machine has none yet
	if err != nil {
		return nil, err
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
	secured, err := certs.secure(ctx, conn, layout.ClusterID{}, layout.NodeID{})
	if err != nil {
		return nil, err
	}
	response, err := sendJoinRequest(secured, addr, request)
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	return response, err
}

// sendJoinRequest sends the join request on conn and reads the response.
func sendJoinRequest(conn *tls.Conn, addr string, request []byte) ([]byte, error) {
	req, err := http.NewRequest(http.MethodPost, "https://"+addr+invitedPath, bytes.NewReader(request))
	if err != nil {
		return nil, err
	}
	if err := req.Write(conn); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), req)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	defer resp.Body.Close()
	if err := checkResponse(target{addr: addr}, resp); err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(resp.Body, MaxCallSize))
}
