// Package generate draws random plans from a seed. The same seed, tier and number always give the same plan, so that a
// run can be repeated.
package generate
