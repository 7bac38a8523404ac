//go:build !unix

package sqlite

func inheritOwner(string) {}
