package front

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"mime"
	"mime/multipart"
	"strings"

	"github.com/partstore/partstore/internal/shares"
)

// Limits on the fields that precede the file in a form.
const (
	MaxFormFields = 100
	MaxFormBytes  = 64 << 10 // total size of those fields, including their MIME headers
)

// Form is a parsed multipart/form-data body, as a browser sends it to upload a file. Fields that follow the file
// are ignored. In this file, a "part" is a MIME part of that body: one field, or the file.
type Form struct {
	Fields   map[string]string // keyed by lower-case field name
	FileName string            // as the client sent it, without character set conversion
	FileType string
	FileMD5  string // the Content-MD5 header of the file part, if any
	File     io.Reader
}

// ErrForm reports a body that is not a valid form with a file. Its text is meant for the client.
type ErrForm string

func (e ErrForm) Error() string { return string(e) }

// ReadForm reads the fields up to the one named "file". The caller then reads the file from Form.File. As the
// fields arrive, ReadForm calls the function `hold` with a number of bytes to reserve in the node's memory budget,
// and stops if that call fails.
func ReadForm(contentType string, body io.Reader, hold func(int64) error) (*Form, error) {
	_, params, err := mime.ParseMediaType(contentType)
	if err != nil || params["boundary"] == "" {
		return nil, ErrForm("The Content-Type of a form needs a boundary")
	}
	limited := &fieldReader{r: body, left: MaxFormBytes, hold: hold}
	parts := multipart.NewReader(limited, params["boundary"])
	f := &Form{Fields: map[string]string{}}
	for {
		part, err := parts.NextRawPart()
		if err != nil {
			return nil, formError(cmp.Or(limited.failed, err), "The form has no field named file")
		}
		disposition := part.Header.Get("Content-Disposition")
		name := strings.ToLower(formParam(disposition, "name"))
		if name == "file" {
			limited.left, limited.hold = math.MaxInt64, nil // the caller limits the file's size
			f.FileName, f.FileType = formParam(disposition, "filename"), part.Header.Get("Content-Type")
			f.FileMD5, f.File = part.Header.Get("Content-Md5"), filePart{part}
			return f, nil
		}
		if _, twice := f.Fields[name]; twice || name == "" || len(f.Fields) == MaxFormFields {
			return nil, ErrForm(fmt.Sprintf("The form has an unnamed field, a duplicate field, or more than %d fields", MaxFormFields))
		}
		value, err := io.ReadAll(part)
		if err != nil {
			return nil, formError(err, "The form ends in the middle of a field")
		}
		f.Fields[name] = string(value)
	}
}

// ContentMD5 returns the file's digest from the Content-MD5 field or from the header of the file part, or "" if
// neither is present. If the two differ, it joins them with a comma, so that the caller rejects the result as an
// invalid digest.
func (f *Form) ContentMD5() string {
	field := f.Fields["content-md5"]
	if field != "" && f.FileMD5 != "" && field != f.FileMD5 {
		return field + "," + f.FileMD5
	}
	return cmp.Or(field, f.FileMD5)
}

// formError returns err unchanged if it comes from reading the body, or from a size or memory limit. Any other
// error comes from the multipart parser, and formError replaces it with ErrForm(otherwise).
func formError(err error, otherwise string) error {
	switch own := ErrForm(""); {
	case errors.As(err, &own), errors.Is(err, ErrIncompleteBody), errors.Is(err, ErrBodyTooLarge), errors.Is(err, shares.ErrBusy):
		return err
	}
	return ErrForm(otherwise)
}

// fieldReader reads the body of a form, and limits the size of the fields that precede the file. Read fails when
// `left`, the number of bytes that may still be read, reaches zero. As the fields arrive, Read reserves twice
// their size in memory, because each field is copied when it is complete.
type fieldReader struct {
	r    io.Reader
	left int64
	hold func(int64) error // reserves memory; set to nil once the file begins, because the file is streamed
	held int64             // bytes that may be read before more memory must be reserved

	failed error // why r or hold failed; the multipart parser loses an error in the middle of a header line
}

// fieldMemoryStep is the step size for reserving memory: fieldReader reserves enough for this many bytes of form
// fields at a time.
const fieldMemoryStep = 8 << 10

func (b *fieldReader) Read(p []byte) (int, error) {
	n, err := b.read(p)
	if err != io.EOF {
		b.failed = err
	}
	return n, err
}

func (b *fieldReader) read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, ErrForm(fmt.Sprintf("The fields of the form have more than %d bytes", MaxFormBytes))
	}
	if b.hold != nil && b.held <= 0 {
		if err := b.hold(2 * fieldMemoryStep); err != nil {
			return 0, err
		}
		b.held = fieldMemoryStep
	}
	n, err := b.r.Read(p[:min(int64(len(p)), b.left)])
	b.left, b.held = b.left-int64(n), b.held-int64(n)
	return n, err
}

// filePart reads the file of a form. If the body ends before the boundary that closes the file, Read returns
// ErrIncompleteBody.
type filePart struct{ *multipart.Part }

func (f filePart) Read(p []byte) (int, error) {
	n, err := f.Part.Read(p)
	if err != nil && err != io.EOF && !errors.Is(err, ErrBodyTooLarge) && !errors.Is(err, shares.ErrBusy) {
		err = errors.Join(ErrIncompleteBody, err)
	}
	return n, err
}

// formParam returns a parameter of a part's Content-Disposition header, or "" if it is absent.
//
// It does not use package mime, which treats every backslash as an escape. Browsers do not escape backslashes, so
// a value may end in a backslash, and package mime would then miss the closing quote. Such a backslash may be a
// literal character, or the second byte of a character in the Chinese encodings GBK and Big5.
//
// formParam therefore recognizes the closing quote by what follows it: either the end of the header, or another
// parameter. Some clients other than browsers do escape quotes, so any \" inside the value is replaced with a
// quote.
func formParam(disposition, name string) string {
	_, rest, _ := strings.Cut(disposition, ";")
	for rest != "" {
		key, value, _ := strings.Cut(rest, "=")
		value = strings.TrimLeft(value, " \t")
		if strings.HasPrefix(value, `"`) {
			value = value[1:]
			end := closingQuote(value)
			value, rest = strings.ReplaceAll(value[:end], `\"`, `"`), value[end:]
			_, rest, _ = strings.Cut(rest, ";")
		} else {
			value, rest, _ = strings.Cut(value, ";")
			value = strings.TrimSpace(value)
		}
		if strings.EqualFold(strings.TrimSpace(key), name) {
			return value
		}
	}
	return ""
}

// nameBytes are the bytes that may form a parameter name, including surrounding white space.
const nameBytes = " \tabcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ*"

// closingQuote returns the index of the quote that ends the value at the start of s, or len(s) if there is none.
func closingQuote(s string) int {
	for i := range len(s) {
		if s[i] != '"' {
			continue
		}
		after := strings.TrimLeft(s[i+1:], " \t")
		if after == "" {
			return i
		}
		if next, ok := strings.CutPrefix(after, ";"); ok {
			if strings.HasPrefix(strings.TrimLeft(next, nameBytes), "=") {
				return i
			}
		}
	}
	return len(s)
}
