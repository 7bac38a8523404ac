// Package surfacetest checks that programs written against a release keep working.
// It has only tests.
//
// The file surface.txt lists what Surehook has promised, sorted, with one fact on each line.
// The first word of a line is its section, such as go or cli. The tests derive the same lines
// from the checkout, and compare the two lists. There are three kinds of line:
//
//   - A promise, such as "cli surehook serve --data VALUE". Losing it is a break.
//   - A requirement, "SUBJECT requires CONDITION", such as a required field, a limit, or a method
//     that an interface's implementations must have. Adding one to a recorded subject is a break,
//     unless it relaxes a recorded limit.
//   - A lifted requirement, "SUBJECT no longer requires CONDITION". Bringing it back is a break.
//
// Any other difference is an addition, which make surface records. It never removes a line.
package surfacetest
