// Package egress performs exactly one delivery attempt: it judges a URL,
// resolves and dials under the guard, sends one request and reads a bounded
// answer.
//
// What it guarantees:
//
//   - No packet goes to an address that isn't public, unless the operator
//     allowed its network. Every address of an answer is judged, the connection
//     goes to a judged address, and the judgement is repeated on the address
//     that the kernel is asked to connect to. A pooled connection is reused
//     only while its peer is in the latest answer. While a host's lookups time out
//     or fail, its last approved answer remains the latest for 15 minutes. If only
//     one address family responds, its addresses are the answer.
//   - [Client.Do] sends a request again only if the receiver refused its protocol
//     or declared it unprocessed, or as [Request.ResendOnIdleClose] allows. No
//     redirect is followed.
//   - A valid final HTTP/1 status decides the outcome, however malformed the rest
//     of the response is, unless the header exceeds the time or size limit.
//   - A connection carries one request at a time, so a stalled request delays no
//     other. HTTP/2 is used only for origins that refuse HTTP/1.1.
//   - A kept connection does not block a server that accepts one connection at a time.
//   - One deadline covers resolving, connecting, TLS, writing and waiting. A
//     response body, slow, endless or cut, never changes the outcome that the
//     response head decided.
//   - The request target is the registered URL's path and query, byte for byte;
//     Content-Length is always sent.
//   - Neither path, query nor header values ever reach an error text.
package egress
