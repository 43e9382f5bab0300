package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/strictjson"
)

// maxBody limits the JSON body of a request, in bytes.
const maxBody = 4 << 20

// decodeBody reads one JSON value. Its errors never quote a value, which may be a secret.
func decodeBody(r io.Reader, v any) error {
	var body bytes.Buffer
	err := strictjson.Decode(io.TeeReader(r, &body), v)
	if err == nil {
		if !strictjson.IsUnicode(body.Bytes()) {
			return errors.New("the request body is not valid UTF-8")
		}
		return strictjson.Walk(body.Bytes(), reflect.TypeOf(v).Elem(), checkDropped)
	}
	var (
		syntax    *json.SyntaxError
		wrongType *json.UnmarshalTypeError
	)
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		return fmt.Errorf("the request body is larger than %d MiB", maxBody>>20)
	case errors.Is(err, strictjson.ErrTrailingData):
		return errors.New("the request body has data after the JSON object")
	case err == io.EOF:
		return errors.New("the request needs a JSON body")
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the JSON body is incomplete")
	case errors.As(err, &syntax):
		return fmt.Errorf("the request body is not valid JSON (at byte %d)", syntax.Offset)
	case errors.As(err, &wrongType) && wrongType.Field == "":
		return errors.New("the request body must be a JSON object")
	case errors.As(err, &wrongType):
		return fmt.Errorf("the field %q has the wrong type", wrongType.Field)
	case strings.HasPrefix(err.Error(), "json: unknown field "):
		return fmt.Errorf("%.100s", strings.TrimPrefix(err.Error(), "json: "))
	}
	return errors.New("the request body has an invalid value; check the format of times and base64 fields")
}

// checkDropped refuses what encoding/json silently drops: a repeated field, and a null such as "dry_run": null.
// The body has already been decoded. Embedded documents are left to their own parsers.
func checkDropped(v strictjson.Value) (descend bool, err error) {
	if v.Repeated {
		return false, fmt.Errorf("the field %.40q is given more than once", v.Name)
	}
	t := v.Type
	for t != nil && t.Kind() == reflect.Pointer && v.Token != nil {
		t = t.Elem()
	}
	if t == nil || reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return false, nil
	}
	kind := t.Kind()
	if v.Token == nil && (kind == reflect.Bool || kind == reflect.Struct) {
		return false, errors.New("the request body has null where an object, true or false is expected")
	}
	return kind == reflect.Slice || kind == reflect.Struct || kind == reflect.Map, nil
}

// hasBody reports whether a request has a body other than the empty values that some clients always send.
func hasBody(r *http.Request) bool {
	if r.Body == nil {
		return false
	}
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, 16))
	return err != nil || !slices.Contains([]string{"", "{}", "null"}, strings.TrimSpace(string(body)))
}

// noRouteMessage matches a node's error for an unknown route. It has no code of its own.
var noRouteMessage = regexp.MustCompile(`^invalid request: this node has no route [A-Z]+ /\S*$`)

// IsNoRoute reports whether a request failed because the node runs a release without that route.
func IsNoRoute(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.Code == "invalid_request" && noRouteMessage.MatchString(e.Message)
}
