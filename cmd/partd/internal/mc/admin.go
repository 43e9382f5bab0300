package mc

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/partstore/partstore/internal/minio/miniocrypt"
	"github.com/partstore/partstore/internal/tick"
)

const (
	adminPrefix      = "/minio/admin/v3/"
	maxAdminResponse = 64 << 20
)

// adminRequest is one call of MinIO's admin API.
type adminRequest struct {
	method, route string
	query         url.Values
	body          any // sent as JSON
	result        any // filled from the JSON of the response

	// Some routes encrypt their JSON with the caller's secret.
	encryptedBody, encryptedResult bool
}

// adminAction makes the action of a command whose first operand is an alias. run receives the other operands.
func (s *session) adminAction(run func(ctx context.Context, c *client, operands []string) error) action {
	return func(ctx context.Context, operands []string) error {
		if slices.Contains(operands, "") { // usually an unset variable, and an empty user would mean the caller
			return errors.New("an argument is empty")
		}
		l, err := s.locateRemote(operands[0])
		switch {
		case err != nil:
			return err
		case l.path != "":
			return fmt.Errorf("this applies to a whole server; write %s", l.name)
		case l.alias.AccessKey == "":
			return fmt.Errorf(`the alias %s has no key; set one with "mc alias set"`, l.name)
		}
		return explain(run(ctx, l.client, operands[1:]))
	}
}

// admin sends a request, and repeats it like an S3 request while the server is unavailable.
func (c *client) admin(ctx context.Context, r adminRequest) error {
	body, err := r.encode(c.alias.SecretKey)
	if err != nil {
		return err
	}
	retryer := c.Options().Retryer
	for attempt := 1; ; attempt++ {
		response, err := c.sendAdmin(ctx, r, body)
		if err == nil {
			return r.decode(c.alias.SecretKey, response)
		}
		if attempt == maxAttempts || !retryer.IsErrorRetryable(err) {
			return err
		}
		if err := tick.Sleep(ctx, retryDelay(attempt)); err != nil {
			return err
		}
	}
}

func (r adminRequest) encode(secret string) ([]byte, error) {
	if r.body == nil {
		return nil, nil
	}
	body, isText := r.body.(json.RawMessage) // a document is sent as it was written
	if !isText {
		var err error
		if body, err = json.Marshal(r.body); err != nil {
			return nil, err
		}
	}
	if r.encryptedBody {
		return miniocrypt.Encrypt(secret, body)
	}
	return body, nil
}

func (r adminRequest) decode(secret string, response []byte) (err error) {
	if r.result == nil {
		return nil
	}
	if r.encryptedResult {
		if response, err = miniocrypt.Decrypt(secret, response); err != nil {
			return fmt.Errorf("cannot decrypt the response: %w", err)
		}
	}
	if err := json.Unmarshal(response, r.result); err != nil {
		return fmt.Errorf("cannot read the response: %w", err)
	}
	return nil
}

// sendAdmin signs and sends a request once, and returns the body of a successful response.
func (c *client) sendAdmin(ctx context.Context, r adminRequest, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, r.method, c.alias.URL+adminPrefix+r.route, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.URL.RawQuery = r.query.Encode()
	if r.encryptedBody {
		req.Header.Set("Content-Type", "application/octet-stream") // MinIO attaches no policy without it
	}
	sum := sha256.Sum256(body)
	hash := hex.EncodeToString(sum[:])
	req.Header.Set("X-Amz-Content-Sha256", hash)
	key := aws.Credentials{AccessKeyID: c.alias.AccessKey, SecretAccessKey: c.alias.SecretKey, SessionToken: c.alias.SessionToken}
	if err := v4.NewSigner().SignHTTP(ctx, key, req, hash, "s3", c.Options().Region, time.Now()); err != nil {
		return nil, err
	}
	resp, err := c.Options().HTTPClient.Do(req)
	if err != nil {
		return nil, &smithyhttp.RequestSendError{Err: err}
	}
	defer resp.Body.Close()
	response, err := io.ReadAll(io.LimitReader(resp.Body, maxAdminResponse+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot read the response: %w", err)
	case len(response) > maxAdminResponse:
		return nil, errors.New("the response is larger than 64 MiB")
	case resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusNoContent:
		return nil, &smithyhttp.ResponseError{Response: &smithyhttp.Response{Response: resp}, Err: adminError(resp.Status, response)}
	case isWebPage(resp):
		return nil, errors.New("the server responded with a web page; set the alias to the S3 port, not to a console")
	}
	return response, nil
}

func isWebPage(resp *http.Response) bool {
	return strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html")
}

// adminError reads a refusal. It is JSON from the admin API, XML from a server without that API, or anything from a proxy.
func adminError(status string, body []byte) error {
	var refusal struct{ Code, Message string }
	if json.Unmarshal(body, &refusal) != nil && xml.Unmarshal(body, &refusal) != nil || refusal.Code == "" {
		return &smithy.GenericAPIError{Code: status}
	}
	return &smithy.GenericAPIError{Code: refusal.Code, Message: refusal.Message}
}
