package proxy

import (
	"slices"
	"sync"
	"time"

	"github.com/Shopify/toxiproxy/v2/stream"
	"github.com/Shopify/toxiproxy/v2/toxics"
)

// outlet writes one direction of a connection. While the network is broken, the bytes go through a toxic first.
//
// Toxiproxy's own links could insert a toxic into a running chain. But they cannot do so while a peer does not read, and
// when they remove a toxic, they deliver everything that it held. Here the toxic stays until the connection ends, and a
// killed connection drops what comes out of it.
type outlet struct {
	connection *connection
	up         bool
	write      func([]byte)
	done       func() // called after the last write

	mu       sync.Mutex
	finished bool
	broken   bool                       // the network is broken, and the toxic runs if this direction needs one
	toxicIn  chan<- *stream.StreamChunk // nil: no toxic in this direction
	met      bool                       // the toxic got something
}

// maxChunk is how much is written at once, so that a network fault can begin in the middle of a long message.
const maxChunk = 32 << 10

// send does nothing after finish.
func (o *outlet) send(b []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.finished {
		return
	}
	for piece := range slices.Chunk(b, maxChunk) {
		if o.checkNetwork() && o.toxicIn != nil {
			o.sendToToxic(&stream.StreamChunk{Data: piece, Timestamp: time.Now()})
		} else {
			o.write(piece)
		}
	}
}

func (o *outlet) sendToToxic(chunk *stream.StreamChunk) {
	n := o.connection.network
	switch {
	case n.fault.Kind == Reset && !o.met:
		n.count(&n.state.Ends, o.connection, true)
	case n.fault.changes(len(chunk.Data), o.up):
		n.count(&n.state.Pieces, o.connection, true)
	}
	o.met = true
	most := len(chunk.Data)
	if rate := n.fault.Rate; rate > 0 {
		most = int(min(int64(most), max(rate/piecesPerSecond, 1)))
	}
	for piece := range slices.Chunk(chunk.Data, most) {
		select {
		case o.toxicIn <- &stream.StreamChunk{Data: piece, Timestamp: chunk.Timestamp}:
		case <-o.connection.dropped:
			return
		}
	}
}

// piecesPerSecond keeps the pieces small under a limited rate, so that none is held for longer than a tenth of a second.
const piecesPerSecond = 10

// finish ends this direction after everything that was sent.
func (o *outlet) finish() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.finished {
		return
	}
	o.finished = true
	if !o.checkNetwork() || o.toxicIn == nil {
		o.done()
		return
	}
	c := o.connection
	switch n := c.network; {
	case n.fault.blocks(o.up):
		n.count(&n.state.Ends, c, false)
		go func() { // ends, because Heal or Close kills the connection
			<-c.dropped
			close(o.toxicIn)
		}()
		return
	case n.fault.Kind == SlowClose:
		n.count(&n.state.Ends, c, false)
	}
	close(o.toxicIn)
}

// checkNetwork reports whether the network is broken. The first time it is, checkNetwork starts the toxic.
func (o *outlet) checkNetwork() bool {
	if o.broken {
		return true
	}
	select {
	case <-o.connection.networkBroken:
	default:
		return false
	}
	o.broken = true
	if toxic, size := toxicFor(o.connection.network.fault, o.up); toxic != nil {
		in := make(chan *stream.StreamChunk, size)
		o.toxicIn = in
		if _, ok := toxic.(*toxics.ResetToxic); ok {
			_ = o.connection.client.SetLinger(0) // makes Close send a reset; fails only if the connection has ended
		}
		out := make(chan *stream.StreamChunk)
		o.connection.proxy.running.Go(func() { o.runToxic(toxic, toxics.NewToxicStub(in, out), in) })
		o.connection.proxy.running.Go(func() {
			for chunk := range out {
				o.write(chunk.Data)
			}
			o.done()
		})
	}
	return true
}

// runToxic runs a toxic until its connection ends or is killed.
func (o *outlet) runToxic(toxic toxics.Toxic, stub *toxics.ToxicStub, in <-chan *stream.StreamChunk) {
	ended := make(chan struct{})
	go func() {
		if _, ok := toxic.(*toxics.BandwidthToxic); ok {
			return // it writes to the process's logger when it is interrupted, and it holds nothing for long
		}
		select {
		case <-o.connection.dropped:
			select {
			case stub.Interrupt <- struct{}{}:
			case <-ended:
			}
		case <-ended:
		}
	}()
	toxic.Pipe(stub)
	close(ended)
	for range in { // discard what comes after a reset, or what was held of a killed connection
		continue
	}
	stub.Close()
}

const (
	// sliceSize is small enough to cut even the shortest replies.
	sliceSize = 4
	// sliceDelay is between two pieces, in microseconds. Without it the kernel joins them again.
	sliceDelay = 100
)

// toxicFor returns toxiproxy's toxic for a direction and the size of the queue before it. nil: this direction needs
// none. Each connection gets its own toxic. The toxics get no jitter and no variation, because those use the random
// source of the process.
func toxicFor(f NetworkFault, up bool) (toxic toxics.Toxic, queue int) {
	delay := f.Latency.Milliseconds()
	switch {
	case f.Kind == Latency:
		t := &toxics.LatencyToxic{Latency: delay}
		return t, t.GetBufferSize()
	case f.Kind == Bandwidth:
		return &toxics.BandwidthToxic{Rate: f.Rate / rateUnit}, 0
	case f.Kind == Slicer:
		return &toxics.SlicerToxic{AverageSize: sliceSize, Delay: sliceDelay}, 0
	case f.Kind == Reset && !up:
		return &toxics.ResetToxic{}, 0
	case f.Kind == SlowClose:
		return &toxics.SlowCloseToxic{Delay: delay}, 0
	case f.blocks(up):
		return &toxics.TimeoutToxic{}, 0
	}
	return nil, 0
}
