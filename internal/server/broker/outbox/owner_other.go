//go:build !unix

package outbox

import "io/fs"

// otherFileOwner finds none, because on Windows new files inherit their directory's permissions.
func otherFileOwner(fs.FileInfo) (int, bool) { return 0, false }

// checkWritable leaves it to the first write to fail.
func checkWritable(string) error { return nil }
