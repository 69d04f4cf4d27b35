// Package history holds the calls that workers have made on a store, with their answers and the faults that hit them. A [History]
// prints as text and parses back, so a program in any language can record one.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package history
