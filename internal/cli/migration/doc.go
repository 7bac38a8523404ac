// Package migration has the commands that bring data from another webhook sender: endpoints
// import and import svix.
package migration
