// Package experiment measures how many messages are lost or repeated if acknowledgements are lost and workers crash, with
// and without a store. It repeats a published experiment and prints both results side by side.
package experiment
