// Package deliverylog holds what happened to the messages of a handler, a consume loop or a relay. A [Log] prints as text and parses
// back, so a program in any language can record one.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package deliverylog
