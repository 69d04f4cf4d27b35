package deliveries_test

import "testing"

func TestMiddlewareRepeatsOnlyIfItCouldNotSave(t *testing.T) {
	const (
		claims  = `1 at 0s delivered; 1 at 0s of-middleware; 1 at 1ms statement "SET <m1> ? NX → OK"; `
		repeats = `2 at 900ms delivered; 2 at 901ms statement "SET <m1> ? NX → OK"; 2 at 902ms effect; 2 at 903ms acknowledged`
		isSlow  = claims + `1 at 2ms stands-before-effect; 1 at 700ms time-passes "700ms"; 1 at 700ms continues; 1 at 701ms effect; `
		isQuick = claims + `1 at 2ms effect; `
	)
	checkRules(t, judgedHandler, []ruleCase{
		{"a save after the lease is refused", isSlow + `1 at 702ms statement "EVAL <m1> → 0"; 1 at 703ms acknowledged; ` + repeats, ruleForgiven},
		{"no save after the lease", isSlow + `1 at 703ms acknowledged; ` + repeats, ruleDoubled},
		{"a save within the lease is refused", isQuick + `1 at 3ms statement "EVAL <m1> → 0"; 1 at 4ms acknowledged; ` + repeats, ruleDoubled},
		{"the connection is lost", isQuick + `1 at 3ms network-broken; 1 at 4ms acknowledged; ` + repeats, ruleForgiven},
		{"only the duplicate's connection is lost", isQuick + `1 at 4ms acknowledged; ` + repeats + `; 2 at 904ms network-broken`, ruleDoubled},
		{"it works again after a lost connection", isQuick + `1 at 3ms network-broken; 1 at 4ms effect; 1 at 5ms acknowledged`, ruleDoubled},
	})
}

func TestRefusedDuplicateHidesNoRepeat(t *testing.T) {
	const (
		first   = "1 at 0s delivered; 1 at 1ms effect; 1 at 2ms acknowledged status=200; "
		repeats = "3 at 2s delivered; 3 at 2s effect; 3 at 2s acknowledged status=200"
	)
	for between, want := range map[string]string{
		"2 at 3ms delivered; 2 at 4ms error status=409; ":        "NEVER ENDS",
		"2 at 3ms delivered; 2 at 4ms error status=503; ":        "DOUBLED",
		"2 at 3ms delivered; 2 at 4ms acknowledged status=200; ": "DOUBLED",
		"": "DOUBLED",
	} {
		if r := judgedHandler(t, first+between+repeats); len(r.Reasons) == 0 || r.Reasons[0].Wrong != want {
			t.Errorf("after %q, want %s:\n%s", between, want, r.Explain())
		}
	}
}
