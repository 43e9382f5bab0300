package main

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/minio/miniocompat"
)

// client returns a client of the nodes the flags and the environment name: of the first
// that answers.
func (e *env) client(ctx context.Context) (*admin.Client, error) {
	token := e.getenv(tokenEnv)
	file := e.tokenFile
	if file == "" && token == "" {
		file = e.getenv(tokenFileEnv)
	}
	if file != "" {
		var err error
		if token, err = textfile.Read(file); err != nil {
			return nil, fmt.Errorf("cannot read the admin token: %w", err)
		}
	}
	authorities, err := e.authorities()
	if err != nil {
		return nil, err
	}
	pinned, err := e.pinnedCertificate()
	if err != nil {
		return nil, err
	}
	var all *admin.Client
	for address := range strings.SplitSeq(cmp.Or(e.address, e.getenv(addressEnv), miniocompat.ThisContainer().AdminURL()), ",") {
		one, err := clientOf(ctx, strings.TrimSpace(address), token, authorities, pinned)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errUsage, err)
		}
		one.FollowToken(file)
		if all == nil {
			all = one
		} else {
			all = all.Else(one)
		}
	}
	return all, nil
}

// clientOf returns a client of one node. Without a token, that which the node made for
// itself is looked for.
func clientOf(ctx context.Context, address, token string, authorities *x509.CertPool, pinned *x509.Certificate) (*admin.Client, error) {
	client, err := admin.NewClient(address, token)
	if err != nil {
		return nil, err
	}
	if client.Trust(authorities); pinned != nil {
		client.Pin(pinned)
	}
	if token != "" || !isHere(address) {
		return client, nil
	}
	if token = tokenOf(ctx, client); token == "" {
		return client, nil
	}
	return clientOf(ctx, address, token, authorities, pinned)
}

// isHere reports whether an address is of this machine, by its looks.
func isHere(address string) bool {
	u, err := url.Parse(address)
	return err == nil && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
}

// tokenOf returns the token that a node on this machine made for itself, or nothing: it
// may have none, be in a container, or belong to another user of this machine. What
// listens there may also be no node, so nothing is read but such a token.
func tokenOf(ctx context.Context, client *admin.Client) string {
	at, err := client.TokenFile(ctx)
	if err != nil || filepath.Base(at.File) != datadir.TokenName {
		return ""
	}
	token, err := textfile.Read(at.File)
	if err != nil || !datadir.IsToken(token) {
		return ""
	}
	return token
}

const caEnv = "PARTSTORE_ADMIN_CA_FILE"

// authorities returns those that the flags and the environment name; nil stands for the system's.
func (e *env) authorities() (*x509.CertPool, error) {
	file := cmp.Or(e.caFile, e.getenv(caEnv))
	if file == "" {
		return nil, nil
	}
	text, err := textfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("%w: --ca-file: %w", errUsage, err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM([]byte(text)) {
		return nil, fmt.Errorf("%w: --ca-file: %s contains no PEM certificate", errUsage, file)
	}
	return pool, nil
}

const pinEnv = "PARTSTORE_ADMIN_PINNED_CERT"

// pinnedCertificate returns the first certificate of the file that the flags or the environment name, or nil.
func (e *env) pinnedCertificate() (*x509.Certificate, error) {
	file := cmp.Or(e.pinFile, e.getenv(pinEnv))
	if file == "" {
		return nil, nil
	}
	text, err := textfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("%w: --pinned-cert: %w", errUsage, err)
	}
	if block, _ := pem.Decode([]byte(text)); block != nil {
		if certificate, err := x509.ParseCertificate(block.Bytes); err == nil {
			return certificate, nil
		}
	}
	return nil, fmt.Errorf("%w: --pinned-cert: %s does not begin with a PEM certificate", errUsage, file)
}

// withTrustHint adds the cure to the error of a certificate that nobody vouches for.
func withTrustHint(err error) error {
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		return fmt.Errorf("%w; pass the CA certificate with --ca-file", err)
	}
	return err
}

// withAddressHint says what to do if nothing listens at the default address.
func (e *env) withAddressHint(err error) error {
	if cmp.Or(e.address, e.getenv(addressEnv)) == "" && errors.Is(err, admin.ErrUnavailable) && errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Errorf("%w; check that the node is running. If it has another admin_listen or is on another machine, set --admin or %s", err, addressEnv)
	}
	return err
}
