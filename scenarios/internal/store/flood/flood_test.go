package flood

import "testing"

// A message that the store has never had is always granted, so it would count as forgotten.
func TestFlushIsShownOnlyByHandledMessages(t *testing.T) {
	for _, forgotten := range []int{1, 20, 40, 100} {
		f := Flood{Handle: func(number int, _ Ending) (Answer, error) {
			if number < 1 || number >= forgotten {
				t.Errorf("before message %d, the flood asks for message %d", forgotten, number)
			}
			return Granted, nil
		}}
		if got, want := f.forgotOlder(forgotten), forgotten > flushWitnesses; got != want {
			t.Errorf("message %d: the older ones count as forgotten: %v", forgotten, got)
		}
	}
}
