package sts

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/oidc"
	"github.com/partstore/partstore/node/auth/policy"
)

// A token is the base64url form of a header (version and expiry), the sealed session and a
// checksum. DESIGN.md has the layout.
const (
	tokenVersion = 1
	headerSize   = 1 + 8
	checksumSize = 4

	// maxToken keeps a header line or presigned URL below the 8 KiB that proxies allow by default.
	maxToken = 7 << 10
)

var tokenEncoding = base64.RawURLEncoding.Strict()

// session is the content of a token. Only last changes once it is sealed or opened.
type session struct {
	keyID   string        // the temporary access key ID
	expires time.Time     // in whole seconds
	limit   policy.Policy // Policy, parsed; nil if there is none
	last    atomic.Pointer[resolved]

	Secret       string              `json:"s"`
	Name         string              `json:"n"`
	User         string              `json:"u"`
	Epoch        []byte              `json:"e"`           // shorter in JSON than an array
	ParentKey    string              `json:"k,omitempty"` // empty for a web identity
	ParentDigest []byte              `json:"d,omitempty"`
	Subject      string              `json:"b,omitempty"`
	Claims       map[string]string   `json:"c,omitempty"`
	Lists        map[string][]string `json:"l,omitempty"` // since cluster version 8
	Policy       json.RawMessage     `json:"p,omitempty"`
	Ticket       Ticket              `json:"t,omitzero"`  // only in a ticket of the console
	DisplayName  string              `json:"w,omitempty"` // only in the console
	SignIn       oidc.PendingSignIn  `json:"o,omitzero"`  // only while the user is at the provider
}

// seal returns the token of a session.
func (s *Service) seal(purpose sealing.Purpose, x *session) (string, error) {
	var content bytes.Buffer
	encoder := json.NewEncoder(&content)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(x); err != nil {
		return "", err
	}
	header := binary.BigEndian.AppendUint64([]byte{tokenVersion}, uint64(x.expires.Unix()))
	sealed, err := s.ringFor(purpose).SealToken(purpose, x.keyID, content.Bytes(), slices.Concat(s.Cluster[:], header))
	if err != nil {
		return "", err
	}
	raw := slices.Concat(header, sealed)
	token := tokenEncoding.EncodeToString(binary.BigEndian.AppendUint32(raw, s.checksum(x.keyID, raw)))
	if len(token) > maxToken {
		return "", fmt.Errorf("%w: %w", ErrTokenTooLarge, refuse(packedPolicyTooLarge,
			"The session policy and claims need a token of %d bytes, and the limit is %d. Use a shorter policy.", len(token), maxToken))
	}
	return token, nil
}

// checksum is no protection against forgery. It tells a damaged or misdirected token (400) from
// a good one whose key-encryption key this node lacks (503), which decryption cannot do.
func (s *Service) checksum(keyID string, raw []byte) uint32 {
	return crc32.ChecksumIEEE(slices.Concat(s.Cluster[:], []byte(keyID), raw))
}

// open returns the session of a token that has not expired.
func (s *Service) open(purpose sealing.Purpose, keyID, token string, now time.Time) (*session, error) {
	if len(token) > maxToken {
		return nil, errInvalidToken
	}
	raw, err := tokenEncoding.DecodeString(token)
	if err != nil || len(raw) < headerSize+checksumSize || raw[0] != tokenVersion {
		return nil, errInvalidToken
	}
	end := len(raw) - checksumSize
	if binary.BigEndian.Uint32(raw[end:]) != s.checksum(keyID, raw[:end]) {
		return nil, errInvalidToken
	}
	// The expiry is not encrypted, so a token also expires when its key has left the ring.
	x := &session{keyID: keyID, expires: time.Unix(int64(binary.BigEndian.Uint64(raw[1:])), 0)}
	if x.expired(now) {
		return nil, errExpiredToken
	}
	content, err := s.ringFor(purpose).OpenToken(purpose, keyID, raw[headerSize:end], slices.Concat(s.Cluster[:], raw[:headerSize]))
	if errors.Is(err, sealing.ErrNoKey) {
		return nil, fmt.Errorf("%w: session token: %w", metadata.ErrUnavailable, err)
	}
	if err != nil || x.decode(content) != nil {
		return nil, errInvalidToken
	}
	return x, nil
}

// decode refuses unknown fields, because one that a later release adds may be a restriction.
func (x *session) decode(content []byte) error {
	err := strictjson.DecodeFirst(content, x)
	if err == nil && x.Policy != nil {
		x.limit, err = policy.ParseIdentity(x.Policy)
	}
	return err
}

// endBy shortens the session to end no later than a time, unless that is zero.
func (x *session) endBy(end time.Time) {
	if !end.IsZero() && end.Before(x.expires) {
		x.expires = end.Truncate(time.Second)
	}
}

func (x *session) expired(now time.Time) bool { return !now.Before(x.expires) }

// setIdentity gives a session the subject and claims of a web identity. Nodes refuse a token with
// unknown fields, so lists are left out until all know them.
func (s *Service) setIdentity(x *session, who oidc.WebIdentity) {
	if x.Subject, x.Claims = who.Subject, who.Claims; s.Registry.Require(metadata.Version8) == nil {
		x.Lists = who.Lists
	}
}

// narrow returns the identity of the session's user with its policy and claims.
func (x *session) narrow(user *policy.Identity) *policy.Identity {
	id := user.ForSession(x.limit, x.Claims)
	id.Lists = x.Lists
	return id
}
