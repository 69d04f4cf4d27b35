package redistest_test

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// The commands pass the fault proxy and the guard of a lent server. Both count the replies.
func TestUnsubscribeWithoutSubscription(t *testing.T) {
	if !lend(t) {
		return
	}
	const cleanupOfRueidis = "UNSUBSCRIBE;PING;PUNSUBSCRIBE;PING;SUNSUBSCRIBE;PING;DISCARD"
	_, rdb := testharness.Connect(t, redistest.Database(t))
	for _, hello := range []string{"HELLO 2", "HELLO 3"} {
		p, err := proxy.Open(proxy.Options{Upstream: rdb.Options().Addr})
		testharness.Must(t, err)
		defer p.Close()
		conn, err := net.Dial("tcp", p.Addr())
		testharness.Must(t, err)
		defer conn.Close()
		testharness.Must(t, conn.SetDeadline(time.Now().Add(time.Minute)))
		lines := bufio.NewScanner(conn)
		send := func(commands string) (last string) {
			var request []byte
			for command := range strings.SplitSeq(commands+";ECHO end", ";") {
				words := strings.Fields(command)
				request = fmt.Appendf(request, "*%d\r\n", len(words))
				for _, word := range words {
					request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(word), word)
				}
			}
			_, err := conn.Write(request)
			testharness.Must(t, err)
			for lines.Scan() && lines.Text() != "end" {
				if !strings.HasPrefix(lines.Text(), "$") {
					last = lines.Text()
				}
			}
			testharness.Must(t, lines.Err())
			return last
		}
		if password := rdb.Options().Password; password != "" {
			send("AUTH " + password)
		}
		send(hello)
		send(cleanupOfRueidis)
		send("UNSUBSCRIBE news")
		want(t, "SELECT", send(fmt.Sprint("SELECT ", rdb.Options().DB)), "+OK")
		want(t, "protocol", p.Protocol(), "redis")
		want(t, "requests", p.Requests(), 1)
		want(t, "unanswered", p.Unanswered(), 0)
	}
}
