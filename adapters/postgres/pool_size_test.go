package postgres

import "testing"

func TestPoolSizeOfDSN(t *testing.T) {
	const url = "postgres://user@127.0.0.1:1/db"
	for _, c := range []struct {
		dsn              string
		conns            int
		wantMin, wantMax int32
	}{
		{url, 0, 0, 4},
		{url + "?pool_max_conns=20", 0, 0, 20},
		{"host=127.0.0.1 port=1 pool_max_conns=2", 0, 0, 2},
		{url + "?pool_max_conns=20&pool_min_conns=2", 0, 2, 20},
		{url + "?pool_min_conns=9", 0, 4, 4},
		{url + "?pool_max_conns=20&pool_min_conns=9", 3, 0, 3},
	} {
		s, err := Open(t.Context(), c.dsn, OpenOptions{Conns: c.conns})
		if err != nil {
			t.Fatal(err)
		}
		got := s.pool.Config()
		s.Close()
		if got.MinConns != c.wantMin || got.MaxConns != c.wantMax {
			t.Errorf("%s with Conns %d gives %d to %d connections, want %d to %d", c.dsn, c.conns, got.MinConns, got.MaxConns, c.wantMin, c.wantMax)
		}
	}
}
