// Package access decides who may call a use case, and what the caller may see. Every other
// package of internal/service asks it, and it imports none of the subjects.
//
// A request passes three steps:
//
//  1. The [Authenticator] turns a token or a session into a [Principal]. Only this package creates one.
//  2. The use case starts with [Gate.Begin], which applies the operation's permission and scope,
//     validates the input, and applies the rate limits and budgets.
//  3. The use case reads objects through the [Policy], which hides those of other tenants and
//     partners, and filters its lists with the Principal's methods.
//
// The [Issuer] creates and ends credentials.
package access
