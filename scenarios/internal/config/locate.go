package config

import (
	"fmt"

	"github.com/effectonce/effectonce/adapters/testrun"
)

// Locate sets Package, and makes Out absolute. inTest says that the program is a test binary.
func (c *Config) Locate(inTest bool) error {
	out, importPath, err := testrun.Locate(c.Out, inTest)
	if err != nil {
		return fmt.Errorf("scenarios: configuration: %w", err)
	}
	c.Out, c.Package = out, importPath
	return nil
}
