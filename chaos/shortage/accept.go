package shortage

import (
	"iter"
	"net"
	"time"
)

// acceptRetryInterval is a timer, because the system gives no notice when a shortage ends. Closing the listener ends the retries.
const acceptRetryInterval = 10 * time.Millisecond

// Clients yields the connections of a listener until it is closed. During a shortage it notes that, and tries again. A listener that
// nobody serves any more would make later clients hang, when nothing shows the cause.
func Clients(listener net.Listener) iter.Seq[net.Conn] {
	return func(yield func(net.Conn) bool) {
		for {
			conn, err := listener.Accept()
			if err != nil && In(err.Error()) != nil {
				Note(err)
				time.Sleep(acceptRetryInterval)
				continue
			}
			if err != nil || !yield(conn) {
				return
			}
		}
	}
}
