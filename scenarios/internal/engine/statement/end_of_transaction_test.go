package statement

import "testing"

func TestEndsOfTransaction(t *testing.T) {
	for text, want := range map[string]struct{ commits, rollsBack bool }{
		"":                                 {},
		" commit":                          {commits: true},
		"UPDATE t SET n = 1;\nEnd;":        {commits: true},
		"CALL settle()":                    {commits: true},
		"SELECT a, CASE WHEN b THEN 1 END": {},
		"done; commit_log, abort2":         {},
		"INSERT 0 1, ROLLBACK":             {rollsBack: true},
		"abort; COMMIT":                    {commits: true, rollsBack: true},
	} {
		if MayCommit(text) != want.commits || MayRollBack(text) != want.rollsBack {
			t.Errorf("%q: want %+v", text, want)
		}
	}
}
