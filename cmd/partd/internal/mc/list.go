package mc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/partstore/partstore/internal/s3header"
	"github.com/partstore/partstore/internal/terminal"
)

const timeLayout = time.DateTime + " MST"

var errNoObject = errors.New("the object does not exist")

func list(s *session, flags flagSet) action {
	recursive := flags.bool("recursive r")
	return func(ctx context.Context, operands []string) error {
		return forEach(operands, func(operand string) error {
			l, err := s.locateRemote(operand)
			if err != nil {
				return err
			}
			if l, err = l.folderOrPrefix(ctx); err != nil {
				return l.failed("list", err)
			}
			for e, err := range l.objects(ctx, *recursive) {
				if err != nil {
					return l.failed("list", err)
				}
				if *recursive && e.isBucket() {
					continue
				}
				name := cmp.Or(e.nameIn(l.parent()), "/")
				result := e.fields()
				result["key"], result["url"] = name, l.alias.URL+"/"+l.parent().path
				if e.class != "" {
					result["storageClass"] = e.class
				}
				s.print(result, fmt.Sprintf("[%s] %6s%s %s",
					e.modified.Format(timeLayout), formatSize(e.size, ""), strings.TrimRight(" "+e.class, " "), terminal.Line(name)))
			}
			return nil
		})
	}
}

func (e entry) fields() fields {
	kind := "file"
	if e.isFolder() {
		kind = "folder"
	}
	return fields{"type": kind, "lastModified": e.modified, "size": e.size, "etag": e.etag}
}

// formatSize writes 5B, 1.5KiB or 12MiB. Scripts count the columns of ls, so space may be empty.
func formatSize(size int64, space string) string {
	value, units := float64(size), []string{"B", "KiB", "MiB", "GiB", "TiB"}
	for value >= 1024 && len(units) > 1 {
		value, units = value/1024, units[1:]
	}
	if value < 9.95 && size >= 1024 {
		return fmt.Sprintf("%.1f%s%s", value, space, units[0])
	}
	return fmt.Sprintf("%.0f%s%s", value, space, units[0])
}

// head returns an object and its metadata, or errNoObject.
func (l location) head(ctx context.Context) (entry, http.Header, error) {
	out, err := l.HeadObject(ctx, &s3.HeadObjectInput{Bucket: new(l.bucket()), Key: new(l.key())})
	if hasCode(err, "NotFound", "NoSuchKey") {
		err = errNoObject
	}
	if err != nil {
		return entry{}, nil, err
	}
	metadata := http.Header{}
	if resp, ok := awsmiddleware.GetRawResponse(out.ResultMetadata).(*smithyhttp.Response); ok {
		for name, values := range resp.Header {
			if s3header.IsStored(name) || strings.HasPrefix(name, userMetadata) {
				metadata[name] = values
			}
		}
	}
	return entry{
		location: l, size: aws.ToInt64(out.ContentLength), modified: aws.ToTime(out.LastModified), etag: strings.Trim(aws.ToString(out.ETag), `"`),
		version: aws.ToString(out.VersionId), encryption: string(out.ServerSideEncryption), kmsKey: aws.ToString(out.SSEKMSKeyId),
	}, metadata, nil
}

func stat(s *session, flags flagSet) action {
	recursive := flags.bool("recursive r")
	return func(ctx context.Context, operands []string) error {
		return forEach(operands, func(operand string) error {
			l, err := s.locateRemote(operand)
			switch {
			case err != nil:
				return err
			case *recursive || l == l.asFolder():
				err = s.statAll(ctx, l, *recursive)
			case l.key() == "":
				err = s.statBucket(ctx, l)
			default:
				err = s.statObject(ctx, l, l.parent())
			}
			return l.failed("stat", err)
		})
	}
}

func (s *session) statAll(ctx context.Context, l location, recursive bool) error {
	matching, err := l.folderOrPrefix(ctx)
	if err != nil {
		return err
	}
	found := l.key() == ""
	for e, err := range matching.objects(ctx, recursive) {
		switch found = true; {
		case err != nil:
			return err
		case e.isFolder():
			s.printStat(e, cmp.Or(e.nameIn(l.parent()), "/"), nil)
		default:
			if err := s.statObject(ctx, e.location, l.parent()); err != nil {
				return err
			}
		}
	}
	if !found {
		return errNoObject
	}
	return nil
}

func (s *session) statBucket(ctx context.Context, l location) error {
	if err := l.headBucket(ctx); err != nil {
		return err
	}
	result := fields{"name": l.bucket() + "/", "type": "folder"}
	text := "Name      : " + l.bucket() + "\nType      : folder\n"
	out, err := l.GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: new(l.bucket())})
	if err == nil {
		result["Versioning"] = fields{"status": out.Status}
		text += "Properties:\n  Versioning: " + cmp.Or(string(out.Status), "Un-versioned") + "\n"
	} else if !hasCode(err, "AccessDenied") {
		return err
	}
	s.print(result, text)
	return nil
}

// statObject prints an object, or else the folder of that name.
func (s *session) statObject(ctx context.Context, l, folder location) error {
	e, metadata, err := l.head(ctx)
	if errors.Is(err, errNoObject) {
		if isFolder, _ := l.hasObjects(ctx); isFolder {
			e, err = entry{location: l.asFolder(), modified: time.Now()}, nil
		}
	}
	if err == nil {
		s.printStat(e, e.nameIn(folder), metadata)
	}
	return err
}

func (s *session) printStat(e entry, name string, metadata http.Header) {
	result, values := e.fields(), map[string]string{}
	text := fmt.Sprintf("Name      : %s\nDate      : %s\n", terminal.Line(name), e.modified.Format(timeLayout))
	if !e.isFolder() {
		text += fmt.Sprintf("Size      : %s\nETag      : %s\n", formatSize(e.size, " "), e.etag)
	}
	if e.version != "" {
		result["versionID"] = e.version
		text += "VersionID : " + terminal.Line(e.version) + "\n"
	}
	text += fmt.Sprintf("Type      : %s\n", result["type"])
	if e.encryption != "" {
		result["encryption"] = e.encryption
		text += "Encryption: " + terminal.Line(e.encryption) + "\n"
	}
	if len(metadata) > 0 {
		text += "Metadata  :\n"
	}
	for _, header := range slices.Sorted(maps.Keys(metadata)) {
		values[header] = metadata.Get(header)
		text += fmt.Sprintf("  %s: %s\n", header, values[header])
	}
	result["name"], result["metadata"] = name, values
	s.print(result, text)
}
