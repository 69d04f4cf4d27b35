// Package worker is one consumer instance of a plan: the claims that it remembers, its clock, its opened store, and how
// it makes a call. A worker runs in this process or in a process of its own.
package worker
