package postgres

import (
	"context"

	"github.com/effectonce/effectonce/model"
)

// Deprecated: Use [DefaultCommitIdleTimeout].
const DefaultCommitIdle = DefaultCommitIdleTimeout

// Deprecated: Use [ExternalSystem].
type Outside = ExternalSystem

// Deprecated: Use [OpenExternalSystem].
func OpenOutside(ctx context.Context, dsn, namespace, addr string) (*Outside, error) {
	return OpenExternalSystem(ctx, dsn, namespace, addr)
}

// Deprecated: Use [Admin.EndSessions].
func (a *Admin) HangUp(ctx context.Context, namespace string) error {
	return a.EndSessions(ctx, namespace)
}

// Deprecated: Use [Admin.PrepareExternalSystem].
func (a *Admin) PrepareOutside(ctx context.Context, namespace string) error {
	return a.PrepareExternalSystem(ctx, namespace)
}

// Deprecated: Use [Admin.Prepare].
func Prepare(ctx context.Context, dsn, namespace string) error {
	return withAdmin(ctx, dsn, func(a *Admin) error { return a.Prepare(ctx, namespace) })
}

// Deprecated: Use [Admin.PrepareExternalSystem].
func PrepareOutside(ctx context.Context, dsn, namespace string) error {
	return withAdmin(ctx, dsn, func(a *Admin) error { return a.PrepareExternalSystem(ctx, namespace) })
}

// Deprecated: Use [Admin.Drop].
func Drop(ctx context.Context, dsn, namespace string) error {
	return withAdmin(ctx, dsn, func(a *Admin) error { return a.Drop(ctx, namespace) })
}

// Deprecated: Use [Admin.EndSessions].
func HangUp(ctx context.Context, dsn, namespace string) error {
	return withAdmin(ctx, dsn, func(a *Admin) error { return a.EndSessions(ctx, namespace) })
}

// Deprecated: Use [Admin.Settled].
func Settled(ctx context.Context, dsn, namespace string) error {
	return withAdmin(ctx, dsn, func(a *Admin) error { return a.Settled(ctx, namespace) })
}

// Deprecated: Use [Admin.Control].
func Control(ctx context.Context, dsn, addr string) error {
	return withAdmin(ctx, dsn, func(a *Admin) error { return a.Control(ctx, addr) })
}

// Deprecated: Use [Admin.Blocked].
func Blocked(ctx context.Context, dsn string, pid uint32) (by []uint32, err error) {
	err = withAdmin(ctx, dsn, func(a *Admin) error {
		by, err = a.Blocked(ctx, pid)
		return err
	})
	return by, err
}

// Deprecated: Use [Admin.Effects].
func Effects(ctx context.Context, dsn, namespace string) (applied []model.Applied, err error) {
	err = withAdmin(ctx, dsn, func(a *Admin) error {
		applied, err = a.Effects(ctx, namespace)
		return err
	})
	return applied, err
}

func withAdmin(ctx context.Context, dsn string, do func(*Admin) error) error {
	a, err := OpenAdmin(ctx, dsn)
	if err != nil {
		return err
	}
	defer a.Close()
	return do(a)
}
