// Package spec has the rules for the answers of a store. They extend [model.Reference] by faults, clocks, and the choices that a
// [model.Contract] leaves open. [Rules.Step] takes one call, and [Possible] follows the states that a record may be in.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package spec
