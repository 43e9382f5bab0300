package mc

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/partstore/partstore/internal/authorities"
	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/internal/tick"
)

const (
	defaultRegion = "us-east-1"

	// A request is repeated for about eight seconds, because many scripts start together with their server.
	maxAttempts     = 12
	firstRetryDelay = 100 * time.Millisecond
	maxRetryDelay   = time.Second

	connectTimeout  = 5 * time.Second
	responseTimeout = 5 * time.Minute // until the headers arrive
)

// client sends the requests of one alias.
type client struct {
	*s3.Client
	alias alias
}

func (s *session) newClient(a alias) (*client, error) {
	if err := a.validate(); err != nil {
		return nil, err
	}
	httpClient, err := s.httpClient()
	if err != nil {
		return nil, err
	}
	options := s3.Options{
		BaseEndpoint:               &a.URL,
		UsePathStyle:               a.Path != "off",
		Region:                     cmp.Or(s.getenv("MC_REGION"), s.getenv("AWS_REGION"), defaultRegion),
		HTTPClient:                 httpClient,
		Retryer:                    retry.NewStandard(retryOptions),
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenRequired,
	}
	if a.AccessKey != "" {
		options.Credentials = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: a.AccessKey, SecretAccessKey: a.SecretKey, SessionToken: a.SessionToken}, nil
		})
	}
	return &client{s3.New(options), a}, nil
}

func retryDelay(attempt int) time.Duration {
	return tick.Backoff{First: firstRetryDelay, Max: maxRetryDelay}.Pause(attempt - 1)
}

func retryOptions(o *retry.StandardOptions) {
	o.MaxAttempts, o.RateLimiter = maxAttempts, ratelimit.None
	o.Backoff = retry.BackoffDelayerFunc(func(attempt int, _ error) (time.Duration, error) {
		return retryDelay(attempt), nil
	})
	o.Retryables = slices.Insert(o.Retryables, 0, retry.IsErrorRetryable(retry.IsErrorRetryableFunc(func(err error) aws.Ternary {
		switch {
		case isUntrusted(err), errors.Is(err, http.ErrSchemeMismatch):
			return aws.FalseTernary
		case errors.As(err, new(*net.DNSError)): // a container has no name until it runs
			return aws.TrueTernary
		}
		return aws.UnknownTernary
	})))
}

func (s *session) httpClient() (*http.Client, error) {
	if s.http != nil {
		return s.http, nil
	}
	tlsConfig, err := s.tlsConfig()
	if err != nil {
		return nil, err
	}
	s.http = &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			Proxy:                 http.ProxyFromEnvironment,
			DialContext:           (&net.Dialer{Timeout: connectTimeout}).DialContext,
			TLSClientConfig:       tlsConfig,
			TLSHandshakeTimeout:   2 * connectTimeout,
			ResponseHeaderTimeout: responseTimeout,
			ExpectContinueTimeout: time.Second,
			MaxIdleConnsPerHost:   2 * parallelTransfers,
			DisableCompression:    true,
		},
	}
	return s.http, nil
}

func (s *session) tlsConfig() (*tls.Config, error) {
	roots, err := s.trustedCAs()
	return &tls.Config{RootCAs: roots, InsecureSkipVerify: s.insecure}, err
}

// trustedCAs returns the public CAs and those in certs/CAs of the configuration directory.
func (s *session) trustedCAs() (*x509.CertPool, error) {
	roots, dir := authorities.Public(), filepath.Join(s.homeDir(), "certs", "CAs")
	entries, err := os.ReadDir(dir)
	if s.homeDir() == "" || err != nil { // usually there is none
		return roots, nil
	}
	if roots == nil {
		if roots, err = x509.SystemCertPool(); err != nil {
			return nil, err
		}
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if isDir(path) {
			continue
		}
		pem, err := textfile.ReadBytes(path, textfile.MaxMiB)
		if err != nil || !roots.AppendCertsFromPEM(pem) {
			s.warnf("%s is not a readable PEM certificate, and is ignored", path)
		}
	}
	return roots, nil
}

func isUntrusted(err error) bool { return errors.As(err, new(*tls.CertificateVerificationError)) }

// hasCode reports whether the server responded with one of these error codes.
func hasCode(err error, codes ...string) bool {
	api, ok := errors.AsType[smithy.APIError](err)
	return ok && slices.Contains(codes, api.ErrorCode())
}

// explain reduces an error of the SDK to what the server or the network reported.
func explain(err error) error {
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		return fmt.Errorf("%s (%s)", cmp.Or(api.ErrorMessage(), "the request was refused"), api.ErrorCode())
	}
	if send, ok := errors.AsType[*smithyhttp.RequestSendError](err); ok {
		err = cmp.Or(errors.Unwrap(send.Err), send.Err) // without the request's URL
	}
	if isUntrusted(err) {
		return fmt.Errorf("%w; put the CA's certificate into ~/.mc/certs/CAs, or use --insecure", err)
	}
	return err
}
