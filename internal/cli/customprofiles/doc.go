// Package customprofiles has the profiles command, and reads the definition that a
// --profile flag names.
package customprofiles
