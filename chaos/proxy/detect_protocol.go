package proxy

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/chaos/internal/wire"
)

// detectProtocol looks at the first bytes of the client. It may need more of them.
func (c *connection) detectProtocol() error {
	if len(c.greeting) > 0 { // the server spoke first, but said too little for a known protocol
		c.follow(UnknownProtocol, nil)
		return nil
	}
	protocol, err := wire.Detect(c.held.Bytes)
	if err == nil && protocol != AutoDetect {
		c.follow(protocol, nil)
	}
	return err
}

// refuseTLS ends a connection whose client begins to speak TLS. It always returns true.
func (c *connection) refuseTLS(err error) (last bool) {
	c.proxy.tls = fmt.Errorf("proxy %s: %w", c.proxy.name, err)
	c.finished, c.held = true, batch{}
	return true
}

// greet reads the first bytes of a server that speaks first. It returns what the client gets of them.
func (c *connection) greet(b []byte) []byte {
	c.greeting = append(c.greeting, b...)
	if protocol := wire.DetectGreeting(c.greeting); protocol != AutoDetect {
		c.follow(protocol, nil)
		c.readReplies(c.greeting)
		b = c.greeting[len(c.greeting)-len(b):]
		c.greeting = nil
	}
	return b
}

// follow begins to read the connection as this protocol. why says why the previous one could not be followed further.
func (c *connection) follow(protocol Protocol, why error) {
	how := string(protocol)
	if why != nil {
		how = fmt.Sprintf("%s, then %s (%v)", c.protocol, protocol, why)
		if a := c.fault; a != nil && !(a.state.Fired && a.state.Forwarded != ForwardedAll) {
			a.state.Protocol = protocol // from now on, a reply proves nothing
		}
	}
	if !slices.Contains(c.proxy.protocols, how) {
		c.proxy.protocols = append(c.proxy.protocols, how)
	}
	c.protocol, c.conversation = protocol, protocol.NewConversation()
}
