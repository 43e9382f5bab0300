package mc

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// maxPolicyFile is far above what any server accepts.
const maxPolicyFile = 1 << 20

var permissions = map[string]access{
	"download": {read: true}, "upload": {write: true}, "public": {read: true, write: true}, "private": {},
}

// permission names the access to a prefix, or is "custom" if the policy says something else.
func (p *bucketPolicy) permission(prefix string) string {
	a := p.get(prefix)
	for name, named := range permissions {
		if a == named && (a != access{} || p.isEmpty()) {
			return name
		}
	}
	return "custom"
}

// policyText returns the policy of l's bucket, or "".
func (l location) policyText(ctx context.Context) (string, error) {
	out, err := l.GetBucketPolicy(ctx, &s3.GetBucketPolicyInput{Bucket: new(l.bucket())})
	if hasCode(err, "NoSuchBucketPolicy") {
		return "", nil
	}
	if err != nil {
		return "", l.failed("get the policy of", err)
	}
	return aws.ToString(out.Policy), nil
}

// putPolicy replaces the policy of l's bucket, or deletes it if text is empty.
func (l location) putPolicy(ctx context.Context, text []byte) (err error) {
	if len(text) == 0 {
		_, err = l.DeleteBucketPolicy(ctx, &s3.DeleteBucketPolicyInput{Bucket: new(l.bucket())})
	} else {
		_, err = l.PutBucketPolicy(ctx, &s3.PutBucketPolicyInput{Bucket: new(l.bucket()), Policy: new(string(text))})
	}
	return l.failed("set the policy of", err)
}

func (s *session) readPolicy(ctx context.Context, operand string) (location, *bucketPolicy, error) {
	l, err := s.locateBucket(operand, true)
	if err != nil {
		return l, nil, err
	}
	text, err := l.policyText(ctx)
	if err != nil {
		return l, nil, err
	}
	p, err := parsePolicy(l.bucket(), text)
	return l, p, err
}

func anonymousSet(s *session, _ flagSet) action {
	return func(ctx context.Context, operands []string) error {
		return s.setPermission(ctx, operands[0], operands[1])
	}
}

// anonymousSetTo is the oldest form, whose command names the permission.
func anonymousSetTo(permission string) func(*session, flagSet) action {
	return func(s *session, _ flagSet) action {
		return func(ctx context.Context, operands []string) error {
			return s.setPermission(ctx, permission, operands[0])
		}
	}
}

func (s *session) setPermission(ctx context.Context, permission, operand string) error {
	wanted, known := permissions[permission]
	if !known && permission != "none" {
		return fmt.Errorf("unknown permission %q; use download, upload, public, private or none", permission)
	}
	l, p, err := s.readPolicy(ctx, operand)
	if err != nil {
		return err
	}
	p.set(l.key(), wanted)
	var text []byte
	if !p.isEmpty() {
		if text, err = p.marshal(); err != nil {
			return err
		}
	}
	if err := l.putPolicy(ctx, text); err != nil {
		return err
	}
	result := p.permission(l.key())
	if !p.get(l.key()).read && slices.Contains(p.allGrants(), p.wholeListing()) {
		s.warnf(`anyone can still list all of %s; to end that, set every readable prefix to none, and then to download again`, l.bucket())
	}
	if p.get(l.key()) != wanted || wanted == (access{}) && l.key() == "" && !p.isEmpty() {
		s.warnf(`other rules of the bucket's policy still apply to %s; "mc anonymous get-json" shows them`, operand)
	}
	s.printf(fields{"operation": "set", "bucket": operand, "permission": result}, "Access permission for `%s` is set to `%s`", operand, result)
	return nil
}

func anonymousGet(s *session, _ flagSet) action {
	return func(ctx context.Context, operands []string) error {
		l, p, err := s.readPolicy(ctx, operands[0])
		if err != nil {
			return err
		}
		permission := p.permission(l.key())
		s.printf(fields{"operation": "get", "bucket": operands[0], "permission": permission}, "Access permission for `%s` is `%s`", operands[0], permission)
		return nil
	}
}

func anonymousList(s *session, _ flagSet) action {
	names := map[access]string{{read: true}: "readonly", {write: true}: "writeonly", {read: true, write: true}: "readwrite"}
	return func(ctx context.Context, operands []string) error {
		l, p, err := s.readPolicy(ctx, operands[0])
		if err != nil {
			return err
		}
		rules := p.rules()
		for _, prefix := range slices.Sorted(maps.Keys(rules)) {
			if resource := l.bucket() + "/" + prefix + "*"; strings.HasPrefix(prefix, l.key()) {
				s.printf(fields{"resource": resource, "allow": names[rules[prefix]]}, "%s => %s", resource, names[rules[prefix]])
			}
		}
		return nil
	}
}

func anonymousSetJSON(s *session, _ flagSet) action {
	return func(ctx context.Context, operands []string) error {
		l, err := s.locateBucket(operands[1], false)
		if err != nil {
			return err
		}
		text, err := readPolicyFile(operands[0])
		if err != nil {
			return err
		}
		if err := l.putPolicy(ctx, text); err != nil {
			return err
		}
		s.printf(fields{"operation": "set-json", "bucket": operands[1], "permission": operands[0]}, "Access permission for `%s` is set from `%s`", operands[1], operands[0])
		return nil
	}
}

func anonymousGetJSON(s *session, _ flagSet) action {
	return func(ctx context.Context, operands []string) error {
		l, err := s.locateBucket(operands[0], true)
		if err != nil {
			return err
		}
		text, err := l.policyText(ctx)
		if err != nil {
			return err
		}
		document := json.RawMessage(cmp.Or(text, "{}"))
		compact, err := json.Marshal(document)
		if err == nil {
			s.print(fields{"operation": "get-json", "bucket": operands[0], "anonymous": document}, string(compact))
		}
		return err
	}
}

func readPolicyFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxPolicyFile+1))
	if err == nil && (len(text) == 0 || len(text) > maxPolicyFile) {
		err = fmt.Errorf("%s is empty or larger than 1 MiB", path)
	}
	return text, err
}
