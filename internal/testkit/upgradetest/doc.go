// Package upgradetest checks that this version opens and delivers the data that a
// released version stored. testdata/generate.py writes the fixtures.
package upgradetest
