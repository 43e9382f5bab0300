package mc

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/partstore/partstore/internal/s3header"
)

const userMetadata = "X-Amz-Meta-"

// requestHeaders are the headers of S3 that --attr can set besides s3header.Stored.
var requestHeaders = []string{
	"X-Amz-Acl", "X-Amz-Storage-Class", "X-Amz-Server-Side-Encryption", "X-Amz-Tagging",
	"X-Amz-Object-Lock-Mode", "X-Amz-Object-Lock-Retain-Until-Date", "X-Amz-Object-Lock-Legal-Hold",
}

// metadataFlags defines the flags that add headers to every object that a command stores.
func metadataFlags(flags flagSet) http.Header {
	header := http.Header{}
	flags.each("attr", func(text string) error { return parseAttributes(text, header) })
	flags.each("storage-class sc", func(class string) error {
		header.Set("X-Amz-Storage-Class", class)
		return nil
	})
	flags.each("tags", func(text string) error {
		tags := url.Values{}
		for _, t := range parseTags(text) {
			tags.Add(t.Key, t.Value)
		}
		header.Set("X-Amz-Tagging", tags.Encode())
		return nil
	})
	return header
}

var (
	attribute  = regexp.MustCompile(`^((?:"[^"]*"|'[^']*'|[^=;"'])+)=((?:"[^"]*"|'[^']*'|[^;"'])*)(?:;\s*|$)`)
	quoted     = regexp.MustCompile(`"([^"]*)"|'([^']*)'`)
	headerName = regexp.MustCompile(`^[\w.-]+$`)
)

// parseAttributes reads NAME=VALUE;NAME=VALUE. Quotes protect semicolons.
func parseAttributes(text string, to http.Header) error {
	for text != "" {
		match := attribute.FindStringSubmatch(text)
		if match == nil {
			return errors.New("write NAME=VALUE;NAME=VALUE, with quotes around a value that has a semicolon")
		}
		name := http.CanonicalHeaderKey(strings.TrimSpace(quoted.ReplaceAllString(match[1], "$1$2")))
		if !headerName.MatchString(name) {
			return fmt.Errorf("%q is not a header name", name)
		}
		switch {
		case s3header.IsStored(name), slices.Contains(requestHeaders, name), strings.HasPrefix(name, userMetadata):
		case strings.HasPrefix(name, "X-Amz-"): // as user metadata, it would have no effect
			return fmt.Errorf(`%s is not supported; use "aws --endpoint-url URL s3api put-object"`, name)
		default:
			name = userMetadata + name
		}
		to.Set(name, quoted.ReplaceAllString(match[2], "$1$2"))
		text = text[len(match[0]):]
	}
	return nil
}

func withHeaders(header http.Header) func(*s3.Options) {
	return func(o *s3.Options) {
		for name, values := range header {
			o.APIOptions = append(o.APIOptions, smithyhttp.SetHeaderValue(name, strings.Join(values, ",")))
		}
	}
}

func contentType(name string) string {
	return cmp.Or(contentTypes[strings.ToLower(path.Ext(name))], "application/octet-stream")
}

// contentTypes does not depend on the machine's mime.types, which the image lacks.
var contentTypes = map[string]string{
	".7z":          "application/x-7z-compressed",
	".avi":         "video/x-msvideo",
	".avif":        "image/avif",
	".bmp":         "image/x-ms-bmp",
	".bz2":         "application/x-bzip2",
	".conf":        "text/plain",
	".css":         "text/css",
	".csv":         "text/csv",
	".doc":         "application/msword",
	".docx":        "application/vnd.openxmlformats-officedocument.wordprocessingml.document",
	".eot":         "application/vnd.ms-fontobject",
	".epub":        "application/epub+zip",
	".flac":        "audio/x-flac",
	".geojson":     "application/geo+json",
	".gif":         "image/gif",
	".gz":          "application/gzip",
	".heic":        "image/heic",
	".htm":         "text/html",
	".html":        "text/html",
	".ico":         "image/x-icon",
	".ics":         "text/calendar",
	".jar":         "application/java-archive",
	".jpeg":        "image/jpeg",
	".jpg":         "image/jpeg",
	".js":          "text/javascript",
	".json":        "application/json",
	".log":         "text/plain",
	".m3u8":        "application/vnd.apple.mpegurl",
	".m4a":         "audio/x-m4a",
	".map":         "application/json",
	".md":          "text/markdown",
	".mjs":         "text/javascript",
	".mkv":         "video/x-matroska",
	".mov":         "video/quicktime",
	".mp3":         "audio/mpeg",
	".mp4":         "video/mp4",
	".ods":         "application/vnd.oasis.opendocument.spreadsheet",
	".odt":         "application/vnd.oasis.opendocument.text",
	".ogg":         "audio/ogg",
	".otf":         "font/otf",
	".pdf":         "application/pdf",
	".png":         "image/png",
	".ppt":         "application/vnd.ms-powerpoint",
	".pptx":        "application/vnd.openxmlformats-officedocument.presentationml.presentation",
	".rtf":         "text/rtf",
	".sh":          "application/x-sh",
	".sql":         "application/x-sql",
	".svg":         "image/svg+xml",
	".tar":         "application/x-tar",
	".tif":         "image/tiff",
	".tiff":        "image/tiff",
	".toml":        "application/toml",
	".ts":          "video/mp2t",
	".tsv":         "text/tab-separated-values",
	".ttf":         "font/ttf",
	".txt":         "text/plain",
	".wasm":        "application/wasm",
	".wav":         "audio/x-wav",
	".webm":        "video/webm",
	".webmanifest": "application/manifest+json",
	".webp":        "image/webp",
	".woff":        "font/woff",
	".woff2":       "font/woff2",
	".xls":         "application/vnd.ms-excel",
	".xlsx":        "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
	".xml":         "text/xml",
	".xz":          "application/x-xz",
	".yaml":        "text/yaml",
	".yml":         "text/yaml",
	".zip":         "application/zip",
}
