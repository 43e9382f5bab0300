package front

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"strings"
)

// errFraming reports a request whose length is ambiguous. As for any read error, net/http responds with status 400
// and closes the connection.
var errFraming = errors.New("the length of the request body is ambiguous")

// maxHeadLines limits the number of lines in a request's head, which is its request line and headers. net/http
// limits only their total size, but allocates about a hundred bytes for even the shortest header.
const maxHeadLines = 512

// maxProxyLines is how many of the proxyHeaders do not count towards maxHeadLines, so that a request that is within the
// limit also passes through a proxy.
const maxProxyLines = 16

// proxyHeaders are the beginnings of the lines that nginx, Caddy and ingress-nginx add.
var proxyHeaders = []string{"X-Forwarded-", "X-Original-Forwarded-", "X-Real-IP:", "X-Request-ID:", "X-Scheme:", "Via:"}

func isProxyHeader(line string) bool {
	return slices.ContainsFunc(proxyHeaders, func(h string) bool { return len(line) >= len(h) && strings.EqualFold(line[:len(h)], h) })
}

var errManyHeaders = errors.New("the request has too many header lines")

// framing prevents HTTP request smuggling. It scans all bytes read from one connection, and parses just enough to
// know where each request ends. net/http alone is too tolerant: if a request states its length in two ways,
// net/http picks one, and a proxy in front of this node may have picked the other. In this file, "chunk" refers to
// HTTP's chunked encoding. framing refuses a request that has
//
//   - both Content-Length and Transfer-Encoding, or either of them twice,
//   - a Content-Length that is not plain digits, or a Transfer-Encoding other than chunked,
//   - a Transfer-Encoding, but a version other than HTTP/1.1,
//   - a header line or chunk-size line that does not end in CR LF, or contains another CR,
//   - a header that continues on the next line.
//
// For every request that framing accepts, net/http finds the same end.
type framing struct {
	state  state
	left   int64  // bytes remaining in the current body or HTTP chunk
	line   []byte // the part of the current line that has been read so far, limited to keptLine bytes
	cut    bool   // true if the current line is longer than keptLine, and its end was dropped
	cr     bool   // the last byte was a CR
	lines  int    // lines seen so far in the current head
	spared int    // those of them that do not count; see maxProxyLines
	http11 bool   // the request is HTTP/1.1, so it may use Transfer-Encoding

	length int64 // the Content-Length, or -1 if there is none
	coded  bool
	err    error // why a request was refused; once set, it is never cleared
}

type state int

const (
	inHead state = iota
	inPlainBody
	inChunkSize
	inChunk
	inChunkEnd
	inTrailer
)

// keptLine limits how many bytes of a line are buffered. A request is refused if its Content-Length header, its
// Transfer-Encoding header or a chunk-size line is longer than that.
const keptLine = 256

// inBody reports whether the scan is in the middle of a request body.
func (f *framing) inBody() bool { return f.state != inHead }

// scan processes the next bytes of the connection, and returns how many of them may be passed to net/http. That is
// len(p), unless the request is refused: then scan sets f.err, and withholds the offending line and all that
// follows.
func (f *framing) scan(p []byte) int {
	done := 0
	for done < len(p) && f.err == nil {
		if f.state == inPlainBody || f.state == inChunk {
			n := min(int64(len(p)-done), f.left)
			done, f.left = done+int(n), f.left-n
			if f.left == 0 && f.state == inChunk {
				f.state = inChunkEnd
			} else if f.left == 0 {
				f.state = inHead
			}
			continue
		}
		n, ended := f.take(p[done:])
		if ended && f.err == nil {
			f.endLine()
		}
		if f.err == nil {
			done += n
		}
	}
	return done
}

// take consumes p up to and including the first LF, and adds the text to the current line. It returns the number
// of bytes consumed and whether the line has ended. It sets f.err for a bare CR or LF.
func (f *framing) take(p []byte) (n int, ended bool) {
	n = bytes.IndexByte(p, '\n') + 1
	if ended = n > 0; !ended {
		n = len(p)
	}
	text := p[:n]
	if ended {
		text = text[:n-1]
		if len(text) == 0 && !f.cr || len(text) > 0 && text[len(text)-1] != '\r' {
			f.err = errFraming
			return n, true
		}
	}
	if len(text) == 0 {
		f.cr = false
		return n, ended
	}
	body := text[:len(text)-1]
	if f.cr || bytes.IndexByte(body, '\r') >= 0 {
		f.err = errFraming
		return n, ended
	}
	f.cr = text[len(text)-1] == '\r' && !ended
	if text[len(text)-1] == '\r' {
		text = body
	}
	f.keep(text)
	return n, ended
}

// keep appends text to the current line, up to keptLine bytes. If the request line is too long, keep retains its
// end, which has the HTTP version. For other lines it retains the beginning.
func (f *framing) keep(text []byte) {
	space := keptLine - len(f.line)
	switch {
	case len(text) <= space:
		f.line = append(f.line, text...)
	case f.state == inHead && f.lines == 0:
		f.line = append(f.line, text...)
		f.line = append(f.line[:0], f.line[len(f.line)-keptLine:]...)
	default:
		f.cut = true
		f.line = append(f.line, text[:space]...)
	}
}

// endLine processes the current line, which is now complete.
func (f *framing) endLine() {
	line, cut := string(f.line), f.cut
	f.line, f.cut = f.line[:0], false
	switch f.state {
	case inChunkSize:
		f.chunk(line, cut)
	case inChunkEnd:
		f.state = inChunkSize
		f.refuse(line != "")
	case inTrailer:
		if line == "" {
			f.state = inHead
		}
	default:
		f.headLine(line, cut)
	}
}

func (f *framing) refuse(doubtful bool) {
	if doubtful {
		f.err = errFraming
	}
}

func (f *framing) headLine(line string, cut bool) {
	f.lines++
	if f.lines > 1 && f.spared < maxProxyLines && isProxyHeader(line) {
		f.spared++
	}
	switch {
	case f.lines == 1:
		f.length, f.coded = -1, false
		f.http11 = strings.HasSuffix(line, " HTTP/1.1")
		f.refuse(line == "")
	case line == "":
		f.endHead()
	case f.lines-f.spared > maxHeadLines:
		f.err = errManyHeaders
	case line[0] == ' ' || line[0] == '\t':
		f.err = errFraming
	default:
		f.header(line, cut)
	}
}

func (f *framing) header(line string, cut bool) {
	name, value, _ := strings.Cut(line, ":")
	value = strings.Trim(value, " \t")
	switch trimmed := strings.TrimRight(name, " \t"); {
	case strings.EqualFold(trimmed, "Content-Length"):
		n, err := strconv.ParseInt(value, 10, 64)
		f.refuse(cut || name != trimmed || f.length >= 0 || err != nil || strings.Trim(value, "0123456789") != "")
		f.length = n
	case strings.EqualFold(trimmed, "Transfer-Encoding"):
		f.refuse(cut || name != trimmed || f.coded || !strings.EqualFold(value, "chunked"))
		f.coded = true
	}
}

func (f *framing) endHead() {
	f.lines, f.spared = 0, 0
	switch {
	case f.coded:
		f.state = inChunkSize
		f.refuse(f.length >= 0 || !f.http11)
	case f.length > 0:
		f.state, f.left = inPlainBody, f.length
	}
}

// chunk processes a chunk-size line. It ignores chunk extensions.
func (f *framing) chunk(line string, cut bool) {
	size, _, _ := strings.Cut(line, ";")
	size = strings.TrimRight(size, " \t")
	n, err := strconv.ParseInt(size, 16, 64)
	f.refuse(cut || err != nil || strings.Trim(size, "0123456789abcdefABCDEF") != "")
	f.state, f.left = inChunk, n
	if n == 0 {
		f.state = inTrailer
	}
}
