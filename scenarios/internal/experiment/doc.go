// Package experiment measures how many messages are lost or repeated if acknowledgements are lost and workers crash, with
// and without a store. It prints reference figures beside its own. They have no citable source, so no verdict
// depends on them: the expected counts follow from the plans.
package experiment
