package scenarios

import _ "embed" // for the page

// remediesPage is the only source of the remedies, so a test prints what the manual says.
//
//go:embed manual/remedies.md
var remediesPage string
