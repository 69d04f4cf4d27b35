package page

import (
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// On the server's clock, the digits below a millisecond are chance. On the caller's clock the plan has chosen each instant, and one
// nanosecond can be the point of it. The details of a call are its line in the history, so they stay exact on both clocks.

func shownTime(h *history.History, exact time.Duration) time.Duration {
	if h.Contract.Clock != model.ServerClock {
		return exact
	}
	return exact.Round(time.Millisecond)
}

// shownSpan takes a text such as "1.2004s…1.3s" or "2s or later".
func shownSpan(h *history.History, text string) string {
	isSeparator := func(r rune) bool { return r == ' ' || r == '…' }
	for _, word := range strings.FieldsFunc(text, isSeparator) {
		if exact, err := time.ParseDuration(word); err == nil {
			text = strings.Replace(text, word, shownTime(h, exact).String(), 1)
		}
	}
	return text
}
