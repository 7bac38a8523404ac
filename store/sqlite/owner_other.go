//go:build !unix

package sqlite

func inheritFileOwner(string) {}
