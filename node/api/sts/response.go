package sts

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/iam"
)

const (
	namespace = "https://sts.amazonaws.com/doc/" + apiVersion + "/"
	account   = "000000000000" // a cluster has no accounts, but clients parse this
)

// response wraps the result of an action. Both elements are named after the action.
type response struct {
	XMLName   xml.Name
	Result    result
	RequestID string `xml:"ResponseMetadata>RequestId"`
}

// result has the fields of all actions.
type result struct {
	XMLName xml.Name

	Credentials     *credentials     `xml:",omitempty"`
	AssumedRoleUser *assumedRoleUser `xml:",omitempty"`

	Subject  string `xml:"SubjectFromWebIdentityToken,omitempty"`
	Audience string `xml:",omitempty"`
	Provider string `xml:",omitempty"`

	UserID  string `xml:"UserId,omitempty"`
	Account string `xml:",omitempty"`
	ARN     string `xml:"Arn,omitempty"`
}

type credentials struct {
	AccessKeyID     string `xml:"AccessKeyId"`
	SecretAccessKey string
	SessionToken    string
	Expiration      string
}

type assumedRoleUser struct {
	ARN string `xml:"Arn"`
	ID  string `xml:"AssumedRoleId"`
}

func (g grant) result() result {
	return result{
		Credentials:     &credentials{g.keyID, g.Secret, g.token, g.expires.UTC().Format(time.RFC3339)},
		AssumedRoleUser: sessionUser(g.User, g.Name),
	}
}

// sessionUser names a session of a user or role.
func sessionUser(userID, sessionName string) *assumedRoleUser {
	return &assumedRoleUser{
		ARN: "arn:aws:sts::" + account + ":assumed-role/" + strings.TrimPrefix(userID, iam.UserPrefix) + "/" + sessionName,
		ID:  userID + ":" + sessionName,
	}
}

// userARN names a user as the Principal of a bucket policy does.
func userARN(userID string) string { return "arn:aws:iam::" + account + ":user/" + userID }

// RoleARN returns the RoleArn that selects a role.
func RoleARN(name string) string { return "arn:aws:iam::" + account + ":role/" + name }

type errorResponse struct {
	XMLName   xml.Name
	Type      string `xml:"Error>Type"`
	Code      string `xml:"Error>Code"`
	Message   string `xml:"Error>Message"`
	RequestID string `xml:"RequestId"`
}

func newRequestID() string { return fmt.Sprintf("%016X", rand.Uint64()) }

func writeResult(w http.ResponseWriter, requestID string, a action, r result) error {
	r.XMLName = xml.Name{Space: namespace, Local: string(a) + "Result"}
	return writeXML(w, requestID, http.StatusOK, response{xml.Name{Space: namespace, Local: string(a) + "Response"}, r, requestID})
}

func writeError(w http.ResponseWriter, requestID string, r *refusal) {
	fault := "Sender"
	if r.code.status >= http.StatusInternalServerError {
		fault = "Receiver"
	}
	// Strings always encode.
	_ = writeXML(w, requestID, r.code.status, errorResponse{xml.Name{Space: namespace, Local: "ErrorResponse"}, fault, r.code.name, r.message, requestID})
}

func writeXML(w http.ResponseWriter, requestID string, status int, v any) error {
	b := bytes.NewBufferString(xml.Header)
	if err := xml.NewEncoder(b).Encode(v); err != nil {
		return err
	}
	w.Header().Set("Server", "Partstore")
	w.Header().Set("X-Amzn-Requestid", requestID)
	w.Header().Set("Cache-Control", "no-store") // a GET can return credentials
	return api.Document(w, status, "text/xml", b.Bytes())
}
