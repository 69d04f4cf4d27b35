package scenarios_test

import (
	"flag"
	"os"
	"sync/atomic"
	"testing"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/scenarios"
)

// machineFellShort is set if a test lacked its server, its named image or a second core. Go's test cache sees none of
// these, so it would go on printing "ok (cached)" after the user has provided them.
var machineFellShort atomic.Bool

// noteSubstitute sets machineFellShort if the server is miniredis, or is not of the image that the variable names.
func noteSubstitute(t *testing.T, s *backend.Server, imageVariable string) {
	isMiniredis := s.Kind == backend.KindMiniredis
	lacksImage := os.Getenv(imageVariable) != "" && s.Kind != backend.KindDocker
	if isMiniredis || lacksImage {
		machineFellShort.Store(true)
	}
	if isMiniredis && !testing.Verbose() {
		scenarios.LiveLine(t)(t.Name() + ": " + s.Description)
	}
}

// keepOutOfTestCache must run after the tests. Go has no call for that. But go test saves a result only with a valid log
// of the files and variables that the tests have read.
func keepOutOfTestCache() error {
	log := flag.Lookup("test.testlogfile")
	if log == nil || log.Value.String() == "" {
		return nil // caching is off
	}
	return os.Truncate(log.Value.String(), 0)
}
