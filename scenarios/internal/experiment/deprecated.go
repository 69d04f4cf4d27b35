package experiment

import (
	"encoding/json"
)

func (r *Row) fillDeprecated() {
	r.Style = r.EffectMode
	r.Right = r.ExactlyOnce
}

// UnmarshalJSON also fills the deprecated fields.
func (r *Row) UnmarshalJSON(text []byte) error {
	type row Row // without this method
	err := json.Unmarshal(text, (*row)(r))
	r.fillDeprecated()
	return err
}
