package rabbit

import (
	"encoding/binary"
	"slices"
)

// markRedelivered gives a delivery the flag and the headers of a second one. It spares a message that the server itself has
// requeued or dead-lettered.
func (s *Space) markRedelivered(c *command, from *queue) {
	if c.bits&redelivered != 0 || c.properties.headers.index("x-death") >= 0 {
		return
	}
	c.bits |= redelivered
	if !from.isQuorum {
		return
	}
	for _, name := range s.deliveryCounters() {
		others := slices.DeleteFunc(c.properties.headers, func(f field) bool { return f.name == name })
		counter := field{name: name, kind: int64Kind, value: binary.BigEndian.AppendUint64(nil, 1)}
		c.properties.headers = append(others, counter)
	}
}
