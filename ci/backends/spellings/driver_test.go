// With overlay.json, this file joins the kit's package spellings, and gives it a driver of SQLite.
package spellings_test

import (
	_ "github.com/mattn/go-sqlite3"

	// These keep the other dependencies of that package in this module's go.mod.
	_ "github.com/effectonce/effectonce/ci/testlevel"
	_ "github.com/effectonce/effectonce/scenarios/mariadbtest"
	_ "github.com/effectonce/effectonce/scenarios/pgtest"
	_ "github.com/effectonce/effectonce/scenarios/redistest"
)
