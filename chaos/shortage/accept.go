package shortage

import (
	"net"
	"time"
)

// acceptRetryInterval is a timer, because the system gives no notice when a shortage ends. Closing the listener ends the retries.
const acceptRetryInterval = 10 * time.Millisecond

// Accept waits for a connection. During a shortage it notes that, and tries again. A listener that nobody serves any more would make
// later clients hang, when nothing shows the cause.
func Accept(listener net.Listener) (net.Conn, error) {
	for {
		conn, err := listener.Accept()
		if err == nil || In(err.Error()) == nil {
			return conn, err
		}
		Note(err)
		time.Sleep(acceptRetryInterval)
	}
}
