package target

import (
	"errors"
	"fmt"
	"net"
	"strings"
)

// Validate checks the harness before anything is opened. Its errors name the field to change.
func (t Target) Validate() error {
	opens := 0
	for _, set := range []bool{t.Open != nil, t.OpenInbox != nil, t.OpenConsumer != nil, t.OpenHandler != nil, t.Loop != nil} {
		if set {
			opens++
		}
	}
	switch {
	case t.Name == "":
		return errors.New("scenarios: harness: Name is empty")
	case opens == 0:
		return fmt.Errorf("scenarios: harness %q: none of Open, OpenInbox, OpenConsumer, OpenHandler, Loop is set; exactly one must be", t.Name)
	case opens > 1:
		return fmt.Errorf("scenarios: harness %q: %d of Open, OpenInbox, OpenConsumer, OpenHandler, Loop are set; exactly one must be", t.Name, opens)
	case t.EffectStatement != nil && t.Effects == nil:
		return fmt.Errorf("scenarios: harness %q: EffectStatement is set, but Effects is not, so nothing can count what the statement writes", t.Name)
	case t.Open == nil && t.OpenHandler == nil && t.Loop == nil && t.Effects == nil:
		return fmt.Errorf("scenarios: harness %q: Effects is not set; the kit judges an inbox or a consumer by counting its effects", t.Name)
	}
	if err := t.Contract.Validate(); err != nil {
		return fmt.Errorf("scenarios: harness %q: %w", t.Name, err)
	}
	for i, upstream := range append([]string{t.Upstream}, t.MoreUpstreams...) {
		if _, _, err := net.SplitHostPort(upstream); err != nil && (i > 0 || upstream != "") {
			return fmt.Errorf("scenarios: harness %q: Upstream %q is not host:port", t.Name, upstream)
		}
	}
	for _, validate := range []func() error{t.validateLimits, t.validateUse} {
		if err := validate(); err != nil {
			return fmt.Errorf("scenarios: harness %q: %w", t.Name, err)
		}
	}
	return t.validateProcess()
}

func (t Target) validateProcess() error {
	if t.Process == nil {
		return nil
	}
	if t.Upstream == "" {
		return fmt.Errorf("scenarios: harness %q: Process is set, but Upstream is not; worker processes can only share a store on a server", t.Name)
	}
	for _, e := range t.Process.Env {
		if name, _, found := strings.Cut(e, "="); !found || name == "" {
			return fmt.Errorf("scenarios: harness %q: Process.Env has an entry that is not NAME=value", t.Name) // the entry may hold a password
		}
	}
	return nil
}
