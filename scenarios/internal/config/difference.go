package config

import (
	"fmt"
	"slices"
)

// Difference is a part in which two requests with one Idempotency-Key differ.
type Difference string

// The differences.
const (
	OtherBody  Difference = "body"
	OtherRoute Difference = "route"
	OtherUser  Difference = "user"
)

// KeepsApart reports whether a middleware has to tell such requests apart.
func (c *Config) KeepsApart(d Difference) bool {
	if d == OtherUser {
		return !c.OneUser
	}
	return slices.Contains(c.KeptApart, d)
}

func (c *Config) checkKeptApart() error {
	for _, difference := range c.KeptApart {
		if !slices.Contains([]Difference{OtherBody, OtherRoute, OtherUser}, difference) {
			return fmt.Errorf("the option KeepsApart takes OtherBody, OtherRoute and OtherUser, and has %q", difference)
		}
	}
	return nil
}
