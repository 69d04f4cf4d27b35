// Package judge judges a delivery log together with its explanation, or a printed history of either kind.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package judge
