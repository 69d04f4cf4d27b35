package experiment

// publishedMessages is how many messages the reference figures are for. It lost 5 % of the acknowledgements, and 2 % of the
// deliveries crashed before the effect.
const publishedMessages = 20_000

// publishedRow is a row of the published table.
type publishedRow struct {
	processed, duplicated, lost int
	balance                     int64
	exactlyOnce                 bool
}

func publishedRowOf(semantics string) (row publishedRow, known bool) {
	switch semantics {
	case atMostOnce:
		return publishedRow{19_567, 0, 433, 19_567, false}, true
	case atLeastOnce:
		return publishedRow{21_028, 1_028, 0, 21_028, false}, true
	case idempotent:
		return publishedRow{20_000, 0, 0, 20_000, true}, true
	}
	return publishedRow{}, false
}

// maxPublishedDuplicates is the highest point of the published curve.
const maxPublishedDuplicates = 4_000

// publishedDuplicates returns a point of the published curve. All but the first one are rounded.
func publishedDuplicates(ackLoss float64) (duplicates int, about, known bool) {
	switch ackLoss {
	case 0.05:
		return 1_028, false, true
	case 0.10:
		return 2_000, true, true
	case 0.20:
		return maxPublishedDuplicates, true, true
	}
	return 0, false, false
}
