package server

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/adapters/internal/connstring"
)

// Opener opens the servers of one name. Each server has a package with its Opener, because that needs the server's driver.
type Opener struct {
	Name string
	// Connect uses an existing server.
	Connect func(ctx context.Context, address string) (*Server, error)
	// Start starts a private process.
	Start func(context.Context, Options) (*Server, error)
	// Settings are added to those of a private process.
	Settings []string
}

// Open returns the server that the options choose: an existing one, else an installed program, else a container.
func (by Opener) Open(ctx context.Context, o Options) (*Server, error) {
	if err := Validate(o); err != nil {
		return nil, err
	}
	if o.Force == KindDocker {
		return startInContainer(ctx, o, by.Name)
	}
	starting, cancel := context.WithTimeout(ctx, StartTimeout(o))
	defer cancel()
	address, variable := o.address(by.Name), addressVariable(by.Name)
	switch {
	case o.Force != KindProcess && address != "":
		if err := o.refuseSettings(by.Name, variable); err != nil {
			return nil, err
		}
		connect := func(ctx context.Context) (*Server, error) { return by.Connect(ctx, connstring.Trim(address)) }
		s, err := connect(starting)
		if err != nil {
			return nil, err
		}
		s.connectAgain = connect
		if err := s.openTunnel(); err != nil {
			return nil, errors.Join(err, s.Close())
		}
		return s, nil
	case o.Force == KindDSN:
		return nil, Missing(o, by.Name, fmt.Sprintf("%s=dsn, but %s is not set", EnvBackend, variable))
	}
	private := o
	private.Settings = slices.Concat(by.Settings, o.Settings)
	s, err := by.Start(starting, private)
	absent, isAbsent := errors.AsType[*Absent](err)
	if !isAbsent || o.Force != "" || len(o.Settings) > 0 {
		return s, err
	}
	if !hasEngine(ctx, o) {
		return nil, Missing(o, by.Name, absent.Remedy+", or start Docker")
	}
	if s, err = startInContainer(ctx, o, by.Name); err != nil {
		return nil, Missing(o, by.Name, fmt.Sprintf("%s. Docker answers, but gave no server: %v", absent.Remedy, err))
	}
	return s, nil
}
