package sts

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/node/auth/policy"
)

// Limits of a request. docs/reference/limits.md lists them.
const (
	maxBody          = 64 << 10
	maxParameters    = 256 // AWS allows 50 tags, of three parameters each
	maxPolicy        = 4 << 10
	maxIdentityToken = 20_000
	maxRoleARN       = 2048

	minDuration     = 15 * time.Minute
	defaultDuration = time.Hour
	maxDuration     = 12 * time.Hour
)

const apiVersion = "2011-06-15"

// action is an operation of the API.
type action string

const (
	assumeRole                action = "AssumeRole"
	assumeRoleWithWebIdentity action = "AssumeRoleWithWebIdentity"
	getCallerIdentity         action = "GetCallerIdentity"
)

// accepted lists the parameters of each action, without the suffix of a list member. ExternalId
// and tags are ignored: no policy can refer to them, and data catalogs send them.
var accepted = map[action][]string{
	assumeRole:                {"RoleArn", "RoleSessionName", "DurationSeconds", "Policy", "ExternalId", "Tags", "TransitiveTagKeys"},
	assumeRoleWithWebIdentity: {"RoleArn", "RoleSessionName", "DurationSeconds", "Policy", "WebIdentityToken", "WebIdentityAccessToken"},
	getCallerIdentity:         {},
}

// parameters are those of the query and the body together.
type parameters map[string]string

// parseParameters decodes a query and a form body.
func parseParameters(rawQuery string, body []byte) (parameters, error) {
	all := rawQuery + "&" + string(body)
	if strings.Count(all, "&") > maxParameters {
		return nil, refuse(validationError, "The request has more than %d parameters.", maxParameters)
	}
	p := parameters{}
	for pair := range strings.SplitSeq(all, "&") {
		if pair == "" {
			continue
		}
		rawName, rawValue, _ := strings.Cut(pair, "=")
		name, nameErr := url.QueryUnescape(rawName)
		value, valueErr := url.QueryUnescape(rawValue)
		if nameErr != nil || valueErr != nil {
			return nil, refuse(validationError, "The parameters are not URL-encoded correctly.")
		}
		if earlier, repeated := p[name]; repeated && earlier != value {
			return nil, refuse(validationError, "The parameter %.40q has two different values.", name)
		}
		p[name] = value
	}
	return p, nil
}

func (p parameters) action() (action, error) {
	a := action(p["Action"])
	if _, ok := accepted[a]; !ok {
		return "", refuse(invalidAction, "The action %.40q is not supported. Use %s, %s or %s.", a, assumeRole, assumeRoleWithWebIdentity, getCallerIdentity)
	}
	return a, nil
}

// request is the validated parameters of an action. Zero values were not given.
type request struct {
	role          string // the name in RoleArn
	sessionName   string
	duration      time.Duration
	policy        []byte // compacted
	accessToken   string // for the provider's UserInfo endpoint
	identityToken string
}

var (
	sessionNamePattern = regexp.MustCompile(`^[\w+=,.@-]{2,64}$`)
	// roleARNPattern accepts any partition, service, region, account and path.
	roleARNPattern = regexp.MustCompile(`^arn:[^:]*:[^:]*:[^:]*:[^:]*:role/(?:.*/)?([\w+=,.@-]{1,64})$`)
	// anyRolePattern also matches a role whose name is invalid.
	anyRolePattern = regexp.MustCompile(`(?si)^\s*arn:.*:role/(.*)$`)
)

// request validates the parameters of an action.
func (p parameters) request(a action) (r request, err error) {
	if p["Version"] != apiVersion {
		return r, refuse(invalidAction, "Version must be %s.", apiVersion)
	}
	if err := p.checkNames(a); err != nil {
		return r, err
	}
	if r.role, err = parseRole(a, p["RoleArn"]); err != nil {
		return r, err
	}
	if r.sessionName = p["RoleSessionName"]; r.sessionName != "" && !sessionNamePattern.MatchString(r.sessionName) {
		return r, refuse(validationError, "RoleSessionName must have 2 to 64 characters: letters, digits and _+=,.@-")
	}
	if text, given := p["DurationSeconds"]; given {
		seconds, err := strconv.ParseUint(text, 10, 64)
		// MinIO's clients ask for days. They renew by the expiration in the response.
		if r.duration = time.Duration(min(seconds, uint64(maxDuration/time.Second))) * time.Second; err != nil || r.duration < minDuration {
			return r, refuse(validationError, "DurationSeconds must be a whole number of at least %d.", minDuration/time.Second)
		}
	}
	if text, given := p["Policy"]; given {
		if r.policy, err = compactPolicy(text); err != nil {
			return r, err
		}
	}
	r.identityToken = strings.TrimSpace(p["WebIdentityToken"]) // token files often end with a newline
	if a == assumeRoleWithWebIdentity && (r.identityToken == "" || len(r.identityToken) > maxIdentityToken) {
		return r, refuse(validationError, "WebIdentityToken is required, and may have at most %d bytes.", maxIdentityToken)
	}
	if r.accessToken = strings.TrimSpace(p["WebIdentityAccessToken"]); len(r.accessToken) > maxIdentityToken {
		return r, refuse(validationError, "WebIdentityAccessToken may have at most %d bytes.", maxIdentityToken)
	}
	return r, nil
}

// checkNames refuses parameters that the action does not apply. Ignoring one, such as a misspelled
// Policy, could grant more than the caller intends.
func (p parameters) checkNames(a action) error {
	for _, name := range slices.Sorted(maps.Keys(p)) {
		list, _, _ := strings.Cut(name, ".member.")
		switch {
		case name == "Action", name == "Version", strings.HasPrefix(strings.ToLower(name), "x-amz-"):
		case slices.Contains(accepted[a], list) && (list == name || list == "Tags" || list == "TransitiveTagKeys"):
		case p[name] == "" && (name == "PolicyArns" || name == "ProvidedContexts"): // how SDKs send an empty list
		case list == "PolicyArns":
			return refuse(validationError, "PolicyArns is not supported. Send the policy document in Policy.")
		default:
			return refuse(validationError, "%s does not support the parameter %.40q.", a, name)
		}
	}
	return nil
}

// parseRole returns the name in a role ARN. For AssumeRole, any other text is a placeholder.
func parseRole(a action, arn string) (string, error) {
	if len(arn) > maxRoleARN {
		return "", refuse(validationError, "RoleArn may have at most %d bytes.", maxRoleARN)
	}
	if match := roleARNPattern.FindStringSubmatch(arn); match != nil {
		if a == assumeRole && match[1] == placeholderRole && !strings.HasSuffix(arn, ":role/"+placeholderRole) {
			return arn, nil // with a path, it is another role
		}
		return match[1], nil
	}
	if arn != "" && a == assumeRoleWithWebIdentity {
		return "", refuse(validationError, "RoleArn must have the form arn:aws:iam::%s:role/NAME.", account)
	}
	if match := anyRolePattern.FindStringSubmatch(arn); match != nil {
		return cmp.Or(match[1], arn), nil
	}
	return "", nil
}

// compactPolicy validates a session policy and removes its white space.
func compactPolicy(text string) ([]byte, error) {
	text = strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))
	if text == "" {
		return nil, refuse(validationError, "Policy is empty. Omit it to keep all permissions.")
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, []byte(text)); err != nil {
		return nil, refuse(malformedPolicyDocument, "Policy is not valid JSON: %v", err)
	}
	if compact.Len() > maxPolicy {
		return nil, refuse(packedPolicyTooLarge, "Policy has %d bytes without white space, and the limit is %d.", compact.Len(), maxPolicy)
	}
	if _, err := policy.ParseNewIdentity(compact.Bytes()); err != nil {
		return nil, refuse(malformedPolicyDocument, "%v", err)
	}
	return compact.Bytes(), nil
}
