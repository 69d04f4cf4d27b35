// Package plan holds a test case as data: who does what, when the clocks move, and what breaks. A plan prints as text
// and parses back; the text is what a failure shows and what replays it.
package plan
