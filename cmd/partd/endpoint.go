package main

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// defaultS3Listen is the address that a node uses if s3_listen is "auto".
const defaultS3Listen = ":9000"

// s3Endpoint returns s3_url, or else the URL at which this machine reaches the S3 API.
func s3Endpoint(c node.Config) (string, error) {
	listen := c.S3Listen
	switch {
	case c.S3URL != "":
		return c.S3URL, nil
	case listen == "off":
		return "", errors.New("this node has no S3 endpoint, because s3_listen is off; to export only the key, use --export")
	case listen == "auto":
		listen = defaultS3Listen
	}
	plain, err := localURL(listen)
	if err != nil {
		return "", fmt.Errorf("s3_listen: %w", err)
	}
	if c.ClientTLSCert == "" {
		return plain, nil
	}
	local, err := url.Parse(plain)
	if err != nil {
		return "", fmt.Errorf("s3_listen: %w", err)
	}
	certificate, err := front.LoadCertificate(c.ClientTLSCert, c.ClientTLSKey)
	if err != nil {
		return "", fmt.Errorf("client_tls_cert: %w", err)
	}
	names := admin.DescribeCertificate(certificate.Leaf(), time.Now()).Names
	return "https://" + net.JoinHostPort(certified(local.Hostname(), names), local.Port()), nil
}
