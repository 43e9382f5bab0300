package mc

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

var errBucketExists = errors.New("the bucket already exists, and you already own it; add --ignore-existing to accept that")

func makeBucket(s *session, flags flagSet) action {
	ignoreExisting, region := flags.bool("ignore-existing p"), flags.string("region", "")
	lock, versioning := flags.bool("with-lock l"), flags.bool("with-versioning")
	return func(ctx context.Context, operands []string) error {
		return forEach(operands, func(operand string) error {
			l, err := s.locateBucket(operand, true)
			if err = cmp.Or(err, l.checkWritable()); err != nil {
				return err
			}
			isFolder := l.key() != ""
			existed := isFolder && l.headBucket(ctx) == nil
			if !existed {
				err := l.createBucket(ctx, *region, *lock)
				existed = errors.Is(err, errBucketExists) || hasCode(err, "BucketAlreadyExists") && l.headBucket(ctx) == nil
				if accepted := existed && (*ignoreExisting || isFolder); err != nil && !accepted {
					return l.failed("create", err)
				}
			}
			if existed && *lock {
				s.warnWithoutLock(ctx, l)
			}
			if *versioning {
				if err := l.putVersioning(ctx, types.BucketVersioningStatusEnabled); err != nil {
					return err
				}
			}
			format := "Bucket created successfully `%s`."
			if isFolder {
				if err := l.asFolder().putFolder(ctx); err != nil {
					return l.failed("create", err)
				}
			} else if existed {
				format = "Bucket `%s` already exists."
			}
			s.printf(fields{"bucket": operand, "region": *region}, format, operand)
			return nil
		})
	}
}

func (l location) createBucket(ctx context.Context, region string, lock bool) error {
	in := &s3.CreateBucketInput{Bucket: new(l.bucket())}
	if lock {
		in.ObjectLockEnabledForBucket = &lock
	}
	if region != "" && region != defaultRegion {
		in.CreateBucketConfiguration = &types.CreateBucketConfiguration{LocationConstraint: types.BucketLocationConstraint(region)}
	}
	_, err := l.CreateBucket(ctx, in)
	if hasCode(err, "BucketAlreadyOwnedByYou") {
		return errBucketExists
	}
	return err
}

func (l location) headBucket(ctx context.Context) error {
	_, err := l.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: new(l.bucket())})
	if hasCode(err, "NotFound") {
		return errors.New("the bucket does not exist")
	}
	return err
}

// putFolder stores the empty object that stands for a folder.
func (l location) putFolder(ctx context.Context) error {
	_, err := l.PutObject(ctx, &s3.PutObjectInput{Bucket: new(l.bucket()), Key: new(l.key()), Body: strings.NewReader("")})
	return err
}

func (s *session) warnWithoutLock(ctx context.Context, l location) {
	_, err := l.GetObjectLockConfiguration(ctx, &s3.GetObjectLockConfigurationInput{Bucket: new(l.bucket())})
	if hasCode(err, "ObjectLockConfigurationNotFoundError") {
		s.warnf(`the bucket %s already exists without object lock; enable it with "partctl bucket set %[1]s --object-lock"`, l.bucket())
	}
}

func removeBucket(s *session, flags flagSet) action {
	force := flags.bool("force")
	flags.bool("dangerous") // it matters only for a whole alias, which is always refused
	return func(ctx context.Context, operands []string) error {
		return forEach(operands, func(operand string) error {
			l, err := s.locateBucket(operand, true)
			if err = cmp.Or(err, l.checkRemovable(operand)); err != nil {
				return err
			}
			if *force {
				found := l.key() == ""
				if err = l.deleteAll(ctx, l.asFolder().versions(ctx), func(entry) { found = true }); err == nil && !found {
					err = errors.New("the folder does not exist")
				}
			} else if l.key() != "" {
				err = errors.New("it is a folder; --force permanently deletes all its objects and versions")
			}
			if err == nil && l.key() == "" {
				_, err = l.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: new(l.bucket())})
			}
			switch {
			case *force && hasCode(err, "NoSuchBucket"):
				return nil
			case !*force && hasCode(err, "BucketNotEmpty"):
				return l.failed("remove", errors.New("the bucket is not empty; --force permanently deletes all its objects and versions"))
			case err == nil:
				s.printf(fields{"bucket": operand}, "Removed `%s` successfully.", operand)
			}
			return l.failed("remove", err)
		})
	}
}
