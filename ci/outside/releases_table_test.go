package outside_test

// program is a part of a release that a user could have written.
type program struct {
	release, name string

	listings string   // the listings of this package, from all pages of the release
	files    []string // patterns for further files of that package
	folders  []string // patterns for files that keep their path
	module   string   // or a folder with a go.mod

	sample   []string // the tests that run; nil: all but those in wrong_*_test.go
	plans    int
	settings []string
	gate     bool     // the gate's commands in the release's README must succeed
	commands []string // and these; the reports are in the folder runs
}

// programs has a sample that meets each entry and each server of each release.
func programs() []program {
	const (
		data  = "ci/outside/testdata/"
		flags = "go tool gate -require 'dedup,dedup on postgres' -min-plans 50 -allow-waiver NoEarlySteal -promised KeysIndependent -o summary.md "
	)
	template, stores := []string{"adapters/template/*.go"}, []string{data + "userstore/*.go"}
	main, laterFlags := []string{data + "program/main.go"}, []string{
		"go run ./" + data + "program",
		"echo 'require dedup' >gate.policy && go tool gate -policy gate.policy -baseline runs -fail-if-worse runs", flags + "runs",
	}
	return []program{
		{release: "285c3f7", name: "stores", listings: "dedup", files: []string{data + "stranger/*.go"}, plans: 300, gate: true, commands: []string{flags + "runs"},
			settings: []string{"EFFECTONCE_ONLY=stepped,real", "EFFECTONCE_BUDGET=2m"}}, // its gate wants 200 plans, also of a busy machine
		{release: "285c3f7", name: "template", files: template, plans: 100},
		{release: "285c3f7", name: "examples", folders: []string{"*/*example_test.go", "adapters/*/example_test.go"}, plans: 100, commands: []string{
			"go test -count=1 ./model ./adapters/...",
			"go test -c -o /dev/null ./scenarios ./checker", // their examples print sentences, which may change
		}},

		{release: "2a45bca", name: "readme", listings: "orders", plans: 8, gate: true},
		{release: "2a45bca", name: "stores", listings: "dedup", files: stores, folders: main, plans: 100, commands: laterFlags},
		{release: "2a45bca", name: "template", files: template, plans: 100},
		{release: "2a45bca", name: "handlers", module: data + "handlers", plans: 8, sample: []string{"TestSQL", "TestMariaDB", "TestStore", "TestWebhook"}},
		{release: "2a45bca", name: "loops", module: data + "loops", plans: 4, sample: []string{"TestKafkaGoWithPostgres", "TestNATSPull"}},

		{release: "d8dfd00", name: "readme", listings: "orders", plans: 8, gate: true},
		{release: "d8dfd00", name: "stores", listings: "dedup", files: stores, folders: main, plans: 100, commands: laterFlags},
		{release: "d8dfd00", name: "template", files: template, plans: 100},
		{release: "d8dfd00", name: "handlers", module: data + "handlers", plans: 8, sample: []string{"TestGorm", "TestMariaDB", "TestBoth"}},
		{release: "d8dfd00", name: "loops", module: data + "loops", plans: 4, sample: []string{"TestFranz", "TestNATSInbox"}},
		{release: "d8dfd00", name: "outbox", module: data + "outbox", plans: 4},
		{release: "d8dfd00", name: "migrations", module: data + "migrations", plans: 8},
	}
}

// exception is a right test of a release that no longer passes. It always runs.
type exception struct {
	release, program, test string
	change
	edit // if there is one, the test must pass after it
}

// change is a row of ci/UPGRADING.md.
type change struct {
	section, row string
	now          string // a pattern for the failure of the test
}

type edit struct{ file, before, after string }

func exceptions() []exception {
	shutdown := change{corrected, "A handler whose mark is cancelled by a shutdown passed", "DOUBLED: "}
	return []exception{
		{"2a45bca", "readme", "TestEmails", shutdown, edit{"emails_test.go", "rdb.Set(ctx,", "rdb.Set(context.WithoutCancel(ctx),"}},
		{"2a45bca", "handlers", "TestRedis", shutdown, edit{}},
		{"2a45bca", "handlers", "TestLocks", shutdown, edit{}},
		{"2a45bca", "handlers", "TestAttempts", shutdown, edit{}},
	}
}
