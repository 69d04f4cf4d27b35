package server

import "github.com/effectonce/effectonce/adapters"

// Harness returns a harness that reaches this server and can break it. Its Process is nil for miniredis, because another
// process cannot reach that.
func (s *Server) Harness() adapters.Harness {
	h := adapters.Harness{Upstream: s.Addr, ServerVersion: s.Version, Server: adapters.Server{
		Kill: s.Kill, Restart: s.Restart, Pause: s.Pause, Resume: s.Resume, Stop: s.Stop, Starve: s.Starve,
	}}
	if s.Kind != KindMiniredis {
		h.Process = &adapters.Process{Env: s.Env()}
	}
	return h
}
