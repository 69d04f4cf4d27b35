package config

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

const envPrefix = "EFFECTONCE_"

// Setting is one environment variable that a run reads.
type Setting struct {
	Name string // without EFFECTONCE_
	Help string
	Set  func(*Config, string)
}

// Settings lists the environment variables that a run reads.
func Settings() []Setting {
	return []Setting{
		{"SEED", "the seed of the random plans, a number", func(c *Config, v string) {
			n, err := strconv.ParseUint(v, 10, 64)
			if err != nil {
				c.fail(fmt.Errorf("EFFECTONCE_SEED is %q; it must be a number from 0 to 2^64-1", v))
				return
			}
			c.Seed, c.HasSeed = n, true
		}},
		{"SHARD", "the part of a campaign over several machines that this run draws, such as 2/8", (*Config).setShard},
		{"COMMIT", "the commit under test, for shards where git does not tell", func(c *Config, v string) { c.Commit = v }},
		{"BUDGET", "the time of one test, such as 10s", func(c *Config, v string) { c.parseDuration("BUDGET", v, c.SetBudget) }},
		{"DURATION", "a long run: plans of all tiers for this time, such as 10m, with a line of progress every ten seconds (a CI log shows it with -v)",
			func(c *Config, v string) { c.parseDuration("DURATION", v, c.SetDuration) }},
		{"COMPLETE", "1 demands a complete pass also of a sized run, and 0 allows a partial one", (*Config).setComplete},
		{"ONLY", "the tiers to run, such as chaos or stepped,concurrent", func(c *Config, v string) {
			c.Only, c.Without = nil, nil
			for _, t := range strings.Split(v, ",") {
				c.Only = append(c.Only, plan.TierNamed(t))
			}
		}},
		{"PLANS", "how many plans one test runs, a number", func(c *Config, v string) { c.parseNumber("PLANS", v, c.SetPlans) }},
		{"WORKERS", "how workers of concurrent plans run: goroutine or process", func(c *Config, v string) { c.SetWorkers("EFFECTONCE_WORKERS", v) }},
		{"MESSAGES", "how many messages each row of the delivery experiment publishes, a number", func(c *Config, v string) { c.parseNumber("MESSAGES", v, c.SetMessages) }},
		{"OUT", "a folder for plan, history and report of every run", func(c *Config, v string) { c.Out = v }},
		{"PLAN", "one plan to run instead of random ones: its text, or its file", func(c *Config, v string) { c.Plan = v }},
		{"HISTORY", "the file of one history to judge instead of a run", func(c *Config, v string) { c.History = v }},
		{"KEEP", "whether failing plans are written to testdata/effectonce: 0 or 1", (*Config).setKeep},
	}
}

func (c *Config) setKeep(value string) {
	switch value {
	case "0":
		c.NotKept = "EFFECTONCE_KEEP is 0"
	case "1":
		c.NotKept = ""
	default:
		c.fail(fmt.Errorf("EFFECTONCE_KEEP is %q; it must be 0 or 1", value))
	}
}

// InCI reports whether the test runs on a machine of a CI system.
func InCI() bool { return !slices.Contains([]string{"", "false", "0"}, os.Getenv("CI")) }

// notKeptInCI is the reason why failing plans are not written in CI, where nobody would commit them; empty: this is no CI.
func notKeptInCI() string {
	if !InCI() {
		return ""
	}
	return "this is CI; run it again on your machine, and it is kept there"
}

func (c *Config) parseDuration(name, value string, set func(string, time.Duration)) {
	d, err := time.ParseDuration(value)
	if err != nil {
		c.fail(fmt.Errorf("%s%s is %q; it must be a duration such as 10s or 10m", envPrefix, name, value))
		return
	}
	set(envPrefix+name, d)
}

func (c *Config) parseNumber(name, value string, set func(string, int)) {
	n, err := strconv.Atoi(value)
	if err != nil {
		c.fail(fmt.Errorf("%s%s is %q; it must be a number", envPrefix, name, value))
		return
	}
	set(envPrefix+name, n)
}

// settingsOfBackend are read by the packages adapters/backend and scenarios/kafkatest.
func settingsOfBackend() []string {
	return []string{"BACKEND", "REQUIRE", "POSTGRES_DSN", "REDIS_URL", "REDIS_DATABASE", "MARIADB_DSN", "POSTGRES_IMAGE", "REDIS_IMAGE", "MARIADB_IMAGE", "PULL", "KAFKA_BROKERS", "RABBITMQ_URL", "RABBITMQ_IMAGE"}
}

// refuseUnknown takes a variable with our prefix and an unknown name for a typing error.
func (c *Config) refuseUnknown(environ []string) {
	known := settingsOfBackend()
	for _, s := range Settings() {
		known = append(known, s.Name)
	}
	slices.Sort(known)
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		name, ours := strings.CutPrefix(name, envPrefix)
		if ours && value != "" && !slices.Contains(known, name) {
			c.fail(fmt.Errorf("%s%s is not a setting; the settings are %s", envPrefix, name, strings.Join(known, ", ")))
		}
	}
}
