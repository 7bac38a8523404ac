//go:build !(linux && (amd64 || arm64)) || race

package socket

import "net"

// Conn is a plain TCP connection on this platform. The race detector needs that
// too, because it relies on package net to order the two ends of a connection.
type Conn struct{ *net.TCPConn }

// New wraps a connection.
func New(tcp *net.TCPConn) *Conn { return &Conn{tcp} }
