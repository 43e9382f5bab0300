package miniovolume

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// HeaderDetectsDamage is "true" in the response for an object whose reads fail if its data is damaged,
// because it has bitrot checksums or authenticated encryption.
const HeaderDetectsDamage = "X-Partstore-Detects-Damage"

// object answers GetObject, HeadObject and the requests for a version's tags and lock.
func (s *s3View) object(r *http.Request, bucket, key string, query url.Values) (*http.Response, error) {
	v, err := s.find(bucket, key, query.Get("versionId"))
	if err != nil {
		return nil, err
	}
	for name, respond := range map[string]func(Version) (*http.Response, error){
		"tagging": taggingResponse, "retention": retentionResponse, "legal-hold": legalHoldResponse,
	} {
		if query.Has(name) {
			if err := allowOnly(query, name, "versionId"); err != nil {
				return nil, err
			}
			return respond(v)
		}
	}
	if err := errors.Join(allowOnly(query, "versionId", "partNumber"), checkConditions(r.Header, v)); err != nil {
		return nil, err
	}
	h := versionHeaders(v)
	if s.volume.format == FormatXL || v.Encryption != "" {
		h.Set(HeaderDetectsDamage, "true")
	}
	part, err := selectSpan(v, r.Header.Get("Range"), query)
	if err != nil {
		return nil, err
	}
	status := http.StatusOK
	if part.partial {
		status = http.StatusPartialContent
		h.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", part.offset, part.offset+part.length-1, v.Size))
	}
	if query.Has("partNumber") && v.Multipart {
		h.Set("X-Amz-Mp-Parts-Count", strconv.Itoa(len(v.Parts)))
	}
	if r.Header.Get("X-Amz-Checksum-Mode") == "ENABLED" && part.checksum != "" {
		h.Set("X-Amz-Checksum-"+v.Checksum.Algorithm, part.checksum)
		h.Set("X-Amz-Checksum-Type", map[bool]string{true: "COMPOSITE", false: "FULL_OBJECT"}[v.Checksum.Composite])
	}
	if r.Method == http.MethodHead || part.length == 0 {
		return newResponse(status, h, part.length, http.NoBody), nil
	}
	body, err := s.openData(r.Context(), v, part.offset, part.length)
	if err != nil {
		return nil, err
	}
	return newResponse(status, h, part.length, body), nil
}

// find returns the readable version with the given ID, or the newest one if id is empty.
func (s *s3View) find(bucket, key, id string) (Version, error) {
	o, err := s.volume.Object(bucket, key)
	if errors.Is(err, ErrNotFound) && strings.HasSuffix(key, "/") { // a listing shows an unreadable folder as such a key
		for first, walkErr := range s.volume.Walk(bucket, key, key) {
			if walkErr == nil && first.Key == key {
				o, err = first, nil
			}
			break
		}
	}
	switch {
	case err != nil:
		return Version{}, err
	case o.Unreadable != nil:
		return Version{}, o.Unreadable
	}
	i := 0
	if id != "" {
		i = o.indexOf(id)
	}
	if i < 0 {
		return Version{}, notFound("NoSuchVersion", "The specified version does not exist.")
	}
	switch v := visibleVersion(o.Versions[i]); {
	case v.DeleteMarker:
		e := toS3Error(ErrNotFound)
		if id != "" {
			e = &s3Error{status: http.StatusMethodNotAllowed, code: "MethodNotAllowed", message: "The specified method is not allowed against this resource."}
		}
		e.header = http.Header{"X-Amz-Delete-Marker": {"true"}, "X-Amz-Version-Id": {v.ID}}
		return v, e
	case v.Unreadable != nil:
		return v, v.Unreadable
	default:
		return v, nil
	}
}

func checkConditions(h http.Header, v Version) error {
	for _, name := range []string{"If-None-Match", "If-Modified-Since", "If-Unmodified-Since", "If-Range"} {
		if h.Get(name) != "" {
			return notImplemented("the header " + name)
		}
	}
	if want := h.Get("If-Match"); want != "" && want != "*" && strings.Trim(want, `"`) != v.ETag {
		return &s3Error{status: http.StatusPreconditionFailed, code: "PreconditionFailed", message: "At least one of the pre-conditions you specified did not hold"}
	}
	return nil
}

func versionHeaders(v Version) http.Header {
	h := http.Header{}
	for name, value := range v.Headers {
		h.Set(name, value)
	}
	set := func(name, value string) {
		if value != "" {
			h.Set(name, value)
		}
	}
	set("Accept-Ranges", "bytes")
	set("ETag", `"`+v.ETag+`"`)
	set("Last-Modified", v.ModTime.UTC().Format(http.TimeFormat))
	set("X-Amz-Server-Side-Encryption", v.Encryption)
	if v.KMSKey != "" {
		set("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id", "arn:aws:kms:"+strings.TrimPrefix(v.KMSKey, "arn:aws:kms:")) // as MinIO spells it
	}
	set("X-Amz-Server-Side-Encryption-Context", v.KMSContext)
	set("X-Amz-Object-Lock-Legal-Hold", v.LegalHold)
	if v.ID != NullVersion {
		set("X-Amz-Version-Id", v.ID)
	}
	if v.RetentionMode != "" {
		set("X-Amz-Object-Lock-Mode", v.RetentionMode)
		set("X-Amz-Object-Lock-Retain-Until-Date", v.RetainUntil.UTC().Format(s3Time))
	}
	if tags, _ := url.ParseQuery(v.Tags); len(tags) > 0 { // taggingResponse reports malformed tags
		set("X-Amz-Tagging-Count", strconv.Itoa(len(tags)))
	}
	return h
}

// responseSpan is the part of a version that a response has.
type responseSpan struct {
	offset, length int64
	partial        bool
	checksum       string // of these bytes, if it is known
}

func selectSpan(v Version, byteRange string, query url.Values) (responseSpan, error) {
	whole := responseSpan{length: v.Size, checksum: v.Checksum.Value}
	switch {
	case byteRange != "" && query.Has("partNumber"):
		return whole, invalidArgument("Cannot specify both Range header and partNumber query parameter")
	case byteRange != "":
		return rangeSpan(byteRange, v.Size)
	case !query.Has("partNumber"):
		return whole, nil
	}
	// Parts are counted from 1 without gaps, whatever numbers the upload gave them.
	n, err := strconv.Atoi(query.Get("partNumber"))
	switch {
	case err != nil || n < 1:
		return whole, invalidArgument("partNumber must be a positive integer.")
	case n == 1 && (!v.Multipart || v.Size == 0):
		whole.partial = v.Size > 0
		return whole, nil
	case !v.Multipart || n > len(v.Parts):
		return whole, &s3Error{status: http.StatusRequestedRangeNotSatisfiable, code: "InvalidPartNumber", message: "The requested partnumber is not satisfiable"}
	}
	part := responseSpan{length: v.Parts[n-1].Size, partial: true, checksum: v.Parts[n-1].Checksum}
	for _, before := range v.Parts[:n-1] {
		part.offset += before.Size
	}
	return part, nil
}

// rangeSpan accepts one range: bytes=FIRST-LAST, bytes=FIRST- or bytes=-COUNT.
func rangeSpan(text string, size int64) (responseSpan, error) {
	bounds, isBytes := strings.CutPrefix(text, "bytes=")
	from, to, hasDash := strings.Cut(bounds, "-")
	first, firstErr := strconv.ParseUint(from, 10, 63)
	last, lastErr := strconv.ParseUint(to, 10, 63)
	start, end := int64(first), size
	switch {
	case isBytes && from == "" && lastErr == nil:
		start = max(size-int64(last), 0)
	case isBytes && firstErr == nil && lastErr == nil && first <= last:
		end = min(int64(last), size-1) + 1
	case isBytes && firstErr == nil && hasDash && to == "":
	default:
		return responseSpan{}, invalidArgument("The Range header must have one range of bytes.")
	}
	if start >= end {
		return responseSpan{}, &s3Error{status: http.StatusRequestedRangeNotSatisfiable, code: "InvalidRange", message: "The requested range is not satisfiable"}
	}
	return responseSpan{offset: start, length: end - start, partial: true}, nil
}

func taggingResponse(v Version) (*http.Response, error) {
	tags, err := url.ParseQuery(v.Tags)
	if err != nil {
		return nil, &UnreadableError{Bucket: v.Bucket, Key: v.Key, VersionID: v.ID, Reason: ReasonDamaged, Err: fmt.Errorf("the tags are malformed: %w", err)}
	}
	type tag struct{ Key, Value string }
	var result struct{ TagSet struct{ Tag []tag } }
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		result.TagSet.Tag = append(result.TagSet.Tag, tag{key, tags.Get(key)})
	}
	return xmlResponse("Tagging", result)
}

func noLock() error {
	return &s3Error{status: http.StatusBadRequest, code: "NoSuchObjectLockConfiguration", message: "The specified object does not have a ObjectLock configuration"}
}

func retentionResponse(v Version) (*http.Response, error) {
	if v.RetentionMode == "" {
		return nil, noLock()
	}
	return xmlResponse("Retention", struct{ Mode, RetainUntilDate string }{v.RetentionMode, v.RetainUntil.UTC().Format(s3Time)})
}

func legalHoldResponse(v Version) (*http.Response, error) {
	if v.LegalHold == "" {
		return nil, noLock()
	}
	return xmlResponse("LegalHold", struct{ Status string }{v.LegalHold})
}
