package config

import (
	"flag"
	"os"
	"strconv"
)

// takeRapidSeed uses -rapid.seed if nothing else has set the seed. rapid reads RAPID_SEED into the flag's default.
func (c *Config) takeRapidSeed() {
	seedFlag := flag.Lookup("rapid.seed")
	if c.HasSeed || seedFlag == nil {
		return
	}
	os.Getenv("RAPID_SEED") // rapid reads it before go test records which variables a cached result depends on
	seed, err := strconv.ParseUint(seedFlag.Value.String(), 10, 64)
	if err != nil || seed == 0 { // for rapid, 0 means a random seed
		return
	}
	c.Seed = seed
	c.HasSeed = true
}

// HasRapidChecks reports whether the user has set rapid's number of checks.
func HasRapidChecks() bool {
	isSet := os.Getenv("RAPID_CHECKS") != ""
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "rapid.checks" {
			isSet = true
		}
	})
	return isSet
}
