package outside_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// BenchmarkListings runs each test of the release's manual against the release, and then against today's kit.
func BenchmarkListings(b *testing.B) {
	tree := treeOfRelease(b)
	today, err := filepath.Abs("../..")
	if err != nil {
		b.Fatal(err)
	}
	for _, p := range append(programs(), watermill()) {
		if p.settings != nil || p.pythonModules != "" || p.wrong != nil {
			continue // a job worker takes many minutes, a process needs Python, and a wrong listing fails
		}
		b.Run(p.name, func(b *testing.B) {
			files, tests := p.filesIn(b, tree)
			if relay, exists := files["right_forwarder_test.go"]; exists { // it links lib/pq, so today's kit asks for the driver
				const db = "pgtest.Migrated[*sql.DB](t, Migrate)"
				files["right_forwarder_test.go"] = strings.Replace(relay, db, "pgtest.WithPgx("+db+")", 1)
			}
			before, after := buildAgainst(b, tree, files), buildAgainst(b, today, files)
			for _, test := range tests {
				b.Run(test+"/"+release, func(b *testing.B) { measureTest(b, before, test) })
				b.Run(test+"/today", func(b *testing.B) { measureTest(b, after, test) })
			}
		})
	}
}

// watermill is the relay and the subscriber that the manual links to.
func watermill() program {
	sources := map[string]string{}
	for _, name := range []string{"go.mod", "go.sum", "shop.go", "right_forwarder_test.go", "right_subscriber_test.go"} {
		sources[name] = "ci/outside/testdata/outbox/" + name
	}
	return program{name: "watermill", linked: sources}
}

// buildAgainst returns the folder of a module, which has the test binary listings.test.
func buildAgainst(b *testing.B, kit string, files map[string]string) (dir string) {
	const module = "github.com/effectonce/effectonce"
	dir = b.TempDir()
	defaults := map[string]string{"go.mod": "module example.com/dedup\n\ngo 1.27\n", "go.sum": readFile(b, filepath.Join(kit, "go.sum"))}
	for _, some := range []map[string]string{defaults, files} {
		for name, text := range some {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
				b.Fatal(err)
			}
		}
	}
	runIn(b, dir, "go", "mod", "edit", "-require", module+"@v0.0.0", "-replace", module+"="+kit)
	runIn(b, dir, "go", "test", "-mod=mod", "-vet=off", "-c", "-o", "listings.test")
	return dir
}

func measureTest(b *testing.B, dir, test string) {
	var own time.Duration
	before := machineTime()
	for b.Loop() {
		ended := runIn(b, dir, "./listings.test", "-test.v", "-test.run", "^"+test+"$")
		own += ended.UserTime() + ended.SystemTime()
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(b.Elapsed().Seconds()/float64(b.N), "wall-s")
	b.ReportMetric(own.Seconds()/float64(b.N), "cpu-s")
	if before > 0 {
		b.ReportMetric((machineTime()-before).Seconds()/float64(b.N), "machine-cpu-s")
	}
}

func runIn(b *testing.B, dir, program string, args ...string) *os.ProcessState {
	cmd := exec.CommandContext(b.Context(), program, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "EFFECTONCE_SEED=1", "EFFECTONCE_KEEP=0")
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Contains(string(out), "--- SKIP") {
		b.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return cmd.ProcessState
}

// machineTime is the CPU time of all processes, because a test does not wait for its servers. Outside Linux it is zero.
func machineTime() time.Duration {
	stat, _ := os.ReadFile("/proc/stat")
	var user, nice, system int64
	_, _ = fmt.Sscanf(string(stat), "cpu %d %d %d", &user, &nice, &system)
	return time.Duration(user+nice+system) * time.Second / 100
}
