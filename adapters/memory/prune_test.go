package memory

import (
	"runtime"
	"strconv"
	"testing"
	"time"
)

func TestCallsRunDuringPrune(t *testing.T) {
	const records = 200_000
	s := New(Options{Capacity: records})
	cutOff := time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC)
	completeOld := func(id string) {
		s.begin(key{"c", id}, "", cutOff.Add(-time.Hour), time.Second)
		if err := s.complete(key{"c", id}, cutOff.Add(-time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	size := func() int {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.records)
	}
	for i := range records {
		completeOld(strconv.Itoa(i))
	}

	pruned := make(chan int, 1)
	go func() { pruned <- s.prune(cutOff) }()
	added := 0
	for len(pruned) == 0 {
		if n := size(); added < n && n < records { // the scan has begun and is not over
			added++
			completeOld("late " + strconv.Itoa(added))
		}
		runtime.Gosched()
	}
	if added == 0 {
		t.Error("no call ran during the scan")
	}
	// The scan may miss a record that became DONE behind it. The next Prune must find it.
	if removed := <-pruned + s.prune(cutOff); removed != records+added || size() != 0 {
		t.Errorf("removed %d of %d records, %d are left", removed, records+added, size())
	}
}
