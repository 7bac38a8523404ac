// Package apply has the apply and export commands, which keep a server's configuration in a
// file.
package apply
