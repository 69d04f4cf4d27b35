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
	// DSNSuffix returns more parameters for the DSN of a container. It may be nil.
	DSNSuffix func() (string, error)
}

// Open returns the server that the options choose: an existing one, else a container of the named image, else an installed
// program, else a container of the default image.
func (by Opener) Open(ctx context.Context, o Options) (*Server, error) {
	if err := Validate(o); err != nil {
		return nil, err
	}
	switch {
	case o.Force == KindDocker:
		return by.openForcedContainer(ctx, o)
	case o.Force == KindProcess:
		return by.startProcess(ctx, o)
	case o.sourceOf(by.Name).address != "":
		return by.openExisting(ctx, o)
	case o.Force == KindDSN:
		return nil, Missing(o, by.Name, fmt.Sprintf("%s=dsn, but %s is not set", EnvBackend, addressVariable(by.Name)))
	case len(o.Settings) > 0:
		return by.OpenProcess(ctx, o, "settings need a private process")
	case o.sourceOf(by.Name).image != "":
		return by.openNamedImage(ctx, o)
	}
	return by.openInstalled(ctx, o)
}

func (by Opener) openExisting(ctx context.Context, o Options) (*Server, error) {
	variable := addressVariable(by.Name)
	if err := o.refuseSettings(by.Name, variable); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, StartTimeout(o))
	defer cancel()
	connect := func(ctx context.Context) (*Server, error) {
		return by.Connect(ctx, connstring.Trim(o.sourceOf(by.Name).address))
	}
	s, err := connect(ctx)
	if err != nil {
		return nil, err
	}
	s.connectAgain = connect
	if err := s.openTunnel(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.noteUnusedImage(o, variable+" names an existing server")
	return s, nil
}

// PairNeedsProcesses is a reason for [Opener.OpenProcess].
const PairNeedsProcesses = "a failover pair needs private processes"

// OpenProcess starts a private process, even if the options name an image. reason says why no container will do.
func (by Opener) OpenProcess(ctx context.Context, o Options, reason string) (*Server, error) {
	s, err := by.startProcess(ctx, o)
	if err != nil {
		return nil, err
	}
	s.noteUnusedImage(o, reason)
	return s, nil
}

func (by Opener) startProcess(ctx context.Context, o Options) (*Server, error) {
	if !canStartProcesses {
		return nil, Missing(o, by.Name, "private processes need Linux or macOS; set "+addressVariable(by.Name))
	}
	if err := checkFileDescriptors(); err != nil {
		return nil, explainShortage(err)
	}
	ctx, cancel := context.WithTimeout(ctx, StartTimeout(o))
	defer cancel()
	o.Settings = slices.Concat(by.Settings, o.Settings)
	s, err := by.Start(ctx, o)
	return s, explainShortage(err)
}

func (by Opener) openForcedContainer(ctx context.Context, o Options) (*Server, error) {
	s, err := by.startInContainer(ctx, o)
	if errors.Is(err, ErrAbsent) {
		warn(err.Error())
	}
	return s, explainShortage(err)
}

// openNamedImage never takes another server, because a verdict can depend on the version.
func (by Opener) openNamedImage(ctx context.Context, o Options) (*Server, error) {
	otherServer := "To test on another server, unset " + o.sourceOf(by.Name).imageVariable + "."
	if !hasEngine(ctx, o) {
		return nil, by.noContainer(o, "the image "+o.sourceOf(by.Name).image+" needs Docker, and no engine answers", otherServer)
	}
	s, err := by.startInContainer(ctx, o)
	if err != nil && ctx.Err() == nil {
		return nil, by.noContainer(o, containerFailure(err), otherServer)
	}
	return s, err
}

// openInstalled falls back to a container of the default image.
func (by Opener) openInstalled(ctx context.Context, o Options) (*Server, error) {
	s, err := by.startProcess(ctx, o)
	absent, isAbsent := errors.AsType[*Absent](err)
	if !isAbsent {
		return s, err
	}
	if !hasEngine(ctx, o) {
		return nil, Missing(o, by.Name, absent.Remedy+", or start Docker")
	}
	s, err = by.startInContainer(ctx, o)
	if err != nil {
		return nil, by.noContainer(o, containerFailure(err), "Without Docker: "+absent.Remedy)
	}
	return s, nil
}

// noContainer returns an [Absent]. It also shows it, because the user expects a container, and go test prints only ok after a skip.
func (by Opener) noContainer(o Options, cause, alternative string) error {
	err := Missing(o, by.Name, cause+"\n"+alternative)
	warn(err.Error())
	return err
}

// noteUnusedImage tells the user that s is not of the image that the options name. The note is also in the Version, because a CI
// job has no terminal, and reports show the Version.
func (s *Server) noteUnusedImage(o Options, reason string) {
	image := o.sourceOf(s.Name).image
	if image == "" || o.Force == KindProcess || o.Force == KindDSN {
		return // the user has ruled out containers
	}
	warn(fmt.Sprintf("the test runs on %s, not on the image %s: %s", s.Version, image, reason))
	note := " (not the image " + image + ")"
	s.Version += note
	s.Description += note
}
