version: "2"
run:
  build-tags: [full, e2e, bench, compat]
linters:
  default: standard # errcheck, govet, ineffassign, staticcheck, unused
  enable:
    - bodyclose
    - errorlint # an error that somebody wraps later is not found by == or a type assertion
    - misspell # messages and pages are read by people
    - modernize # one way to do it, that of the standard library
    - nolintlint # an exception names its linter and its reason
    - revive # what is exported has a comment; parameters that nothing uses
    - unconvert
    - unparam # a parameter that is always the same
    - wastedassign
  exclusions:
    presets:
      - std-error-handling # Close, Fprint and the like
    rules:
      - {path: _test\.go, linters: [errorlint]} # a test may want the very error
  settings:
    errcheck:
      exclude-functions:
        - (*certbook/schema.Diagnostics).Add # returns what it has recorded
    errorlint:
      errorf: false # %v keeps a cause out of what callers can ask for
    misspell:
      ignore-rules: [adress, agian, cpoy, nmae] # mistakes in documents of tests
    modernize:
      disable: [stringsbuilder] # a few short texts are clearer joined by +
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported # an action is called as in playbooks, restart.RestartContainer; a constant's line says what it is
          arguments: [disableStutteringCheck, disableChecksOnConstants]
        - name: indent-error-flow
        - name: unused-parameter
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
