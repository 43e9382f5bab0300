# Few linters, each wanted. tests/lint holds the rules only this repository
# knows. scripts/lint pins the version.
version: "2"
linters:
  default: none
  enable:
    - bodyclose # response bodies are closed
    - errcheck
    - errorlint # %w and errors.Is, not == and type switches
    - govet
    - ineffassign
    - misspell
    - nolintlint # every exclusion names its linter and its reason
    - revive # naming, comments on exported identifiers
    - staticcheck
    - unconvert
    - unused
    - usetesting # t.Context, t.TempDir
  settings:
    errcheck:
      exclude-functions:
        # Writes to a terminal, a buffer, a hash or an HTTP client that went
        # away: there is nobody left to tell.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - io.WriteString
        - (net/http.ResponseWriter).Write
        - (*encoding/json.Encoder).Encode
        # These never fail.
        - crypto/rand.Read
        - (*math/rand/v2.ChaCha8).Read
        # Closing what was only read, and closing on the way out of an error.
        - (io.Closer).Close
        - (io.ReadCloser).Close
        - (github.com/partstore/partstore/chunkstore.Reader).Close
        - (*os.File).Close
        - (net.Conn).Close
        - (net.Listener).Close
    lll: # scripts/lint runs it alone, on the lines that changed since its base commit
      line-length: 140
      tab-width: 1
    nolintlint:
      require-explanation: true
      require-specific: true
    staticcheck:
      # Quick fixes are suggestions. The rules on comments, names and texts of
      # errors are revive's. An explicit type may be there to be read.
      checks: [all, -QF*, -ST1000, -ST1003, -ST1005, -ST1016, -ST1020, -ST1021, -ST1022, -ST1023]
    revive:
      rules:
        - name: exported
        - name: package-comments
        - name: var-naming
        - name: receiver-naming
        - name: context-as-argument
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: indent-error-flow
        - name: superfluous-else
        - name: unreachable-code
        - name: range
        - name: increment-decrement
  exclusions:
    rules:
      # A test closes and removes on its way out; what matters it asserts.
      - path: _test\.go|chunkstoretest/|testcluster/
        linters: [errcheck]
      # The layers of the catalog export names only to each other.
      - path: metadata/internal/catalog/
        linters: [revive]
        text: "^exported:"
      # A fork replaces the module path with one of another length.
      - source: github.com/partstore/partstore
        linters: [lll]
      # The contracts of io.Reader and chunkstore.Reader say a bare io.EOF.
      - source: (==|!=|case) io\.EOF
        linters: [errorlint]
formatters:
  enable: [gofmt, goimports]
  settings:
    goimports:
      local-prefixes: [partstore]
