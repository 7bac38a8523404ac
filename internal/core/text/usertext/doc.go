// Package usertext reads and displays text that users supply.
//
// It reads text as editors and shells save it: UTF-8, or UTF-16 with a byte
// order mark. The result is UTF-8 without a mark. All other bytes, line endings
// included, are unchanged, and errors never quote the content.
package usertext
