// Package clitest runs the surehook command in tests: in the test's own process (Run), as a
// child process (Serve, Spawn), and from the manual's examples (Tutorial).
//
// It imports package cli, so tests of a group of commands use it from an external test
// package, whose TestMain calls Main.
package clitest
