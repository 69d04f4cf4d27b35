// Package advise says what the steps of a violation show, and how to fix the code. It words what the judge has decided,
// and the judge cannot import it. Begin at [Explainer].
package advise
