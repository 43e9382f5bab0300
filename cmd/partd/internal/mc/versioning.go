package mc

import (
	"context"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

func versionEnable(s *session, _ flagSet) action {
	return s.changeVersioning("enable", types.BucketVersioningStatusEnabled)
}

func versionSuspend(s *session, _ flagSet) action {
	return s.changeVersioning("suspend", types.BucketVersioningStatusSuspended)
}

func (s *session) changeVersioning(op string, status types.BucketVersioningStatus) action {
	return func(ctx context.Context, operands []string) error {
		l, err := s.locateBucket(operands[0], false)
		if err != nil {
			return err
		}
		if err := l.putVersioning(ctx, status); err != nil {
			return err
		}
		s.printVersioning(op, operands[0], status)
		return nil
	}
}

func (l location) putVersioning(ctx context.Context, status types.BucketVersioningStatus) error {
	_, err := l.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{
		Bucket: new(l.bucket()), VersioningConfiguration: &types.VersioningConfiguration{Status: status},
	})
	return l.failed("set the versioning of", err)
}

func versionInfo(s *session, _ flagSet) action {
	return func(ctx context.Context, operands []string) error {
		l, err := s.locateBucket(operands[0], false)
		if err != nil {
			return err
		}
		out, err := l.GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: new(l.bucket())})
		if err != nil {
			return l.failed("get the versioning of", err)
		}
		s.printVersioning("info", operands[0], out.Status)
		return nil
	}
}

func (s *session) printVersioning(op, operand string, status types.BucketVersioningStatus) {
	state := "versioning is " + strings.ToLower(string(status))
	if status == "" {
		state = "is un-versioned"
	}
	s.printf(fields{"Op": op, "url": operand, "versioning": fields{"status": status}}, "%s %s", operand, state)
}
