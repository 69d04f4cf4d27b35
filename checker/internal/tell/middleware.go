package tell

import (
	"regexp"
	"strings"

	"github.com/effectonce/effectonce/model/deliverylog"
)

func middlewareWords() map[deliverylog.Step]string {
	return map[deliverylog.Step]string{
		deliverylog.Delivered:       "receives the request",
		deliverylog.HandlerError:    "gives no response",
		deliverylog.ContextEnded:    "the client gives up, so the context ends",
		deliverylog.EffectFails:     "the endpoint fails: nothing was done",
		deliverylog.EffectPanics:    "the endpoint panics",
		deliverylog.GivenUp:         "<- the client sends it no more",
		deliverylog.WrapperReturned: "its response",
		deliverylog.KeyReplaced:     "replays the failure, so the client takes a new key",
		deliverylog.ReusedKey:       "it has the same key, and another",
	}
}

// quoted matches the user's text in a sentence: a statement, an error or a body.
var quoted = regexp.MustCompile(`"(\\.|[^"\\])*"|` + "`[^`]*`")

// InWordsOfHTTP rewords a sentence about a handler for the author of a middleware.
func InWordsOfHTTP(sentence string) string {
	words := strings.NewReplacer(
		"the program shut down", "the client gave up",
		"the handler still returns", "the client still gets",
		"return an error and not nil", "answer 409",
		"returned nil", "answered with a success",
		"return an error", "answer 409 or 503",
		"handler", "middleware",
		"message", "request",
		"each delivery of a message", "each duplicate",
		"redelivery", "retry",
		"delivery", "request",
		"deliveries", "requests",
		"delivering", "sending",
	)
	var b strings.Builder
	from := 0
	for _, quote := range quoted.FindAllStringIndex(sentence, -1) {
		b.WriteString(words.Replace(sentence[from:quote[0]]))
		b.WriteString(sentence[quote[0]:quote[1]])
		from = quote[1]
	}
	return b.String() + words.Replace(sentence[from:])
}
