package proxy

import (
	"testing"
	"testing/synctest"
	"time"
)

type joiningGate struct {
	Gate
	joins bool
}

func (g joiningGate) JoinsPipelines() bool { return g.joins }

func TestCommandsThatAreWrittenApartAreJoined(t *testing.T) {
	const multi, incr, exec = "*1\r\n$5\r\nmulti\r\n", "*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n", "*1\r\n$4\r\nEXEC\r\n"
	for name, c := range map[string]struct {
		joins  bool
		pause  time.Duration
		pieces []string
		want   string
	}{
		"a pipeline":         {true, time.Millisecond, []string{incr, incr}, incr + incr},
		"two requests":       {true, 10 * time.Millisecond, []string{incr, incr}, incr},
		"a slow transaction": {true, 10 * time.Millisecond, []string{multi, incr, exec, incr}, multi + incr + exec},
		"MULTI alone":        {true, time.Second, []string{multi, incr}, multi},
		"another gate":       {false, time.Millisecond, []string{incr, incr}, incr},
	} {
		synctest.Test(t, func(t *testing.T) {
			input := make(chan []byte, len(c.pieces))
			go func() {
				defer close(input)
				for _, piece := range c.pieces {
					input <- []byte(piece)
					time.Sleep(c.pause)
				}
			}()
			conn := &connection{proxy: &Proxy{gate: joiningGate{joins: c.joins}}, protocol: Redis}
			if got := string(conn.withPipeline(<-input, input)); got != c.want {
				t.Errorf("%s: %q", name, got)
			}
			for range input {
				continue
			}
		})
	}
}
