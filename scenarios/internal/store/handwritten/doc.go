// Package handwritten holds the plans that every run begins with, before the random ones. They try the situations that a
// team would test first, and every operation with every fault.
package handwritten
