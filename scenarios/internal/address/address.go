// Package address has what the packages of the SQL servers share to hand out a [scenarios.Address].
package address

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

type migrationKey struct{}

// WithMigration names the database to migrate. The DSN of a migration would not do: it may name a socket or a TLS
// configuration that only this process knows.
func WithMigration(ctx context.Context, a scenarios.Address) context.Context {
	return context.WithValue(ctx, migrationKey{}, a)
}

// OfMigration returns the address of [WithMigration].
func OfMigration(ctx context.Context) (a scenarios.Address, found bool) {
	a, found = ctx.Value(migrationKey{}).(scenarios.Address)
	return a, found
}

// ReportSettings lists the session settings of the server's DSN as not checked, because a worker with an address runs
// without them.
func ReportSettings(ctx context.Context, settings map[string]string) {
	settings = maps.Clone(settings)
	maps.DeleteFunc(settings, func(name, value string) bool { return IsOverride(name + "=" + value) })
	if len(settings) == 0 {
		return
	}
	names := strings.Join(slices.Sorted(maps.Keys(settings)), ", ")
	interference.Of(ctx).Hides(fmt.Sprintf("your service with the settings of the server's DSN (%s), "+
		"because a scenarios.Address does not carry them. Set them on the server, or in your service", names))
}
