package report

import (
	"fmt"
	"regexp"
	"runtime"

	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// kitVersion reads the version from the path of this file, because the build information of a test binary lists no modules.
// A vendored or replaced module has none there.
func kitVersion() string {
	_, file, _, _ := runtime.Caller(0)
	if found := regexp.MustCompile(`/effectonce@([^/]+)/scenarios/`).FindStringSubmatch(file); found != nil {
		return found[1]
	}
	return "unversioned"
}

// conditions lists the settings that affect how many plans run in a second, apart from the code under test.
func conditions(c *config.Config) string {
	return fmt.Sprintf("%s %s/%s cores=%d flags=%v budget=%v duration=%v plans=%d short=%t complete=%t only=%v without=%v classes=%v workers=%v",
		runtime.Version(), runtime.GOOS, runtime.GOARCH, runtime.GOMAXPROCS(0), buildFlags(),
		c.Budget, c.Duration, c.Plans, c.Short, c.Complete, c.Only, c.Without, c.Classes, c.Workers)
}
