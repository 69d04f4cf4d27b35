// Package advise says what the steps of a violation show, and how to fix the code. The judge calls it once it has a verdict.
package advise
