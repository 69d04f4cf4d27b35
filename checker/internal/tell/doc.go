// Package tell words what a log or a history shows: the text of each event, the story of a violation, and the table of a store's
// operations. It decides no verdict.
package tell
