package probe

import (
	"fmt"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
)

// refusedKeys returns a gap if the contract refuses most of the keys that stores confuse with each other. A store may
// refuse them, but then nothing shows that it keeps such keys apart.
func refusedKeys(c model.Contract) []string {
	all := generate.ConfusableKeys()
	accepted := 0
	for _, group := range all {
		n := 0
		for _, k := range group {
			if generate.AcceptsKey(c, k) {
				n++
			}
		}
		if n > 1 {
			accepted++
		}
	}
	if 2*accepted >= len(all) {
		return nil
	}
	return []string{fmt.Sprintf("Contract.AcceptsKey refuses most keys that stores confuse, such as \"m\" and \"M\": %d of %d groups were left for KeysIndependent", accepted, len(all))}
}
