package demo

// Row is for the tests that decode the output of demo --json.
type Row = row
