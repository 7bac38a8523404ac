// Package customprofiles stores the operator's own wire formats, and finds the default profile of
// new endpoints. It also builds the example requests that document a profile.
package customprofiles
