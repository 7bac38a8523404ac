# Strict by default; each exception has its reason beside it. Left out: contextcheck (work that must not be cut short outlives
# its caller's context on purpose), exhaustive (most switches over codes name the few that differ), prealloc (noise).
version: "2"
linters:
  enable:
    - bodyclose
    - copyloopvar
    - durationcheck
    - errcheck
    - errorlint
    - forbidigo
    - gocritic
    - gosec
    - govet
    - ineffassign
    - intrange
    - makezero
    - misspell
    - nakedret
    - nilerr
    - noctx
    - nolintlint
    - perfsprint
    - revive
    - sloglint
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - wastedassign
  settings:
    errcheck:
      check-blank: false # `_ =` is how the code says that an error tells nothing new; a comment says why
      exclude-functions:
        - fmt.Fprint # to a terminal: there is nobody to tell
        - fmt.Fprintf
        - fmt.Fprintln
        - (io.Closer).Close # of a response body or a file that was only read
        - (*os.File).Close
        - (*net/http.Server).Close
    gosec:
      excludes:
        - G115 # keys and sizes cross between signed and unsigned where their range is known
        - G304 # the operator names the files
        - G703
    forbidigo:
      forbid:
        - pattern: ^time\.Sleep$
          msg: wait for a signal, or use synctest
        - pattern: ^synctest\.Test$
          msg: use testkit.Bubble, which avoids a crash of the race detector
        - pattern: ^testing\.Short$
          msg: use the tiers in internal/testkit
    staticcheck:
      checks: ["all", "-QF*", "-ST1000", "-ST1003"] # QF are suggestions of style; names and comments are revive's
    revive:
      rules:
        - name: exported
        - name: package-comments
        - name: var-naming
        - name: error-return
        - name: context-as-argument
        - name: redefines-builtin-id
        - name: unreachable-code
        - name: empty-block
        - name: superfluous-else
        - name: indent-error-flow
    nolintlint:
      require-explanation: true
      require-specific: true
  exclusions:
    rules:
      - path: _test\.go|receivertest|clitest
        linters: [gosec, noctx, unparam, bodyclose, perfsprint] # fixtures: fixed seeds, plain http on loopback, short lives
      - path: ^(bench|e2e)/
        linters: [forbidigo, noctx, gosec] # a load generator paces itself by sleeping, on loopback
