// Package archtest holds the tests of the house itself: which package may
// import which, and what nobody may import and why. There is nothing in it
// but tests.
package archtest
