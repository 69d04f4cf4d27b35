package redis

import "testing"

func FuzzEffectRow(f *testing.F) {
	f.Add("7:billing3:m:12:e11:a2:-7")
	f.Add("9223372036854775807:")
	f.Fuzz(func(t *testing.T, row string) {
		if a, err := parseEffectRow(row); err == nil {
			if again, err := parseEffectRow(effectRow(a.Consumer, a.MessageID, a.Effect)); err != nil || again != a {
				t.Errorf("%+v is read back as %+v, %v", a, again, err)
			}
		}
	})
}
