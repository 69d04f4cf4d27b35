package handwritten

// mixedBatches delivers batches of new messages with one that is DONE, or one that an earlier delivery left unfinished. The
// answer about one message must not become the answer about the others. Then the broker delivers all of them again.
func (b *planBuilder) mixedBatches() {
	const size, batches = 3, 4
	b.useMessages(size * batches)
	for i := range batches {
		first, other := size*i+1, i%2 // the other one comes first or second
		b.key = first + other
		b.begin(1)
		if i >= batches/2 {
			b.interruptDelivery()
		}
		for b.key = first; b.key < first+size; b.key++ {
			b.begin(2)
			b.last().Batch = i + 1
		}
	}
	b.moveClock(b.Contract.Redelivery)
	for b.key = 1; b.key <= size*batches; b.key++ {
		b.begin(1)
	}
}
