// Package access has the commands that grant and audit access to a server: keys,
// portal-links and audit.
package access
