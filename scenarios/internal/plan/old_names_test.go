package plan

import "testing"

// TestOldPlansStillParse reads plans as older versions printed them.
func TestOldPlansStillParse(t *testing.T) {
	head := Header + "\ntier chaos\nworker w1 zone=0\nkey k1 \"orders\" \"trouble=kill\"\n"
	for old, want := range map[string]string{
		"fate k1 delivery=1 trouble=ack-lost":                                                  "delivery-fault k1 delivery=1 fault=ack-lost",
		"fate k1 delivery=2 trouble=crash point=after-effect":                                  "delivery-fault k1 delivery=2 fault=crash point=after-effect",
		"fate k1 delivery=1 fault=cut request=2 trouble=crash point=before-begin":              "delivery-fault k1 delivery=1 fault=crash-within request=2 point=before-begin",
		"fate k1 delivery=1 fault=unseen trouble=crash point=before-begin":                     "delivery-fault k1 delivery=1 fault=crash-after point=before-begin",
		"fate k1 delivery=1 fault=half-reply request=3 trouble=call-broken point=after-effect": "delivery-fault k1 delivery=1 fault=half-reply request=3 point=after-effect",
		"fate k1 by=24h0m0s delivery=1 trouble=again":                                          "delivery-fault k1 by=24h0m0s delivery=1 fault=redelivered",
		"w1 nemesis by=-1h0m0s trouble=skew round=1 rounds=4":                                  "w1 environment-fault by=-1h0m0s fault=clock-skewed round=1 rounds=4",
		"w1 external k1 amount=1 fault=reply-lost guard=unguarded":                             "w1 external k1 amount=1 fault=effect-reply-lost guard=unguarded",
		"nemesis trouble=kill round=2 rounds=3":                                                "environment-fault fault=server-killed round=2 rounds=3",
		"nemesis trouble=network disturbance=black-hole-up round=1 rounds=2":                   "environment-fault fault=black-hole-up round=1 rounds=2",
		"w1 begin k1 lease=1s fault=cut request=1 held=2":                                      "w1 begin k1 lease=1s fault=connection-cut request=1 held=2",
	} {
		p, err := Parse(head + "circumstances class=zombie lease=30s ack-timeout=30s tick=10s rounds=8 dead-after=0 partitions=0\nstyle k1 committed\n" + old + "\nend 1\n")
		if err != nil {
			t.Errorf("%s: %v", old, err)
			continue
		}
		if got := p.Steps[0].Line(); got != want {
			t.Errorf("%s\nprints as %s\n     want %s", old, got, want)
		}
		if p.Chaos.Class != ClassStalledWorker || p.Keys[0].ID != "trouble=kill" {
			t.Errorf("%s: class %q, message %q", old, p.Chaos.Class, p.Keys[0].ID)
		}
		if again, err := Parse(p.Print()); err != nil || again.Print() != p.Print() {
			t.Errorf("%s: the new form does not parse: %v", old, err)
		}
	}
}
