// Package sources has the sources command, which inspects and manages a server's event
// sources.
package sources
